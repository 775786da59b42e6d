#!/usr/bin/python3
"""Tests that run side by side must not meet each other's nodes."""

import sys

from harness import PORT_OFFSETS, PORT_THOUSANDS, PORTS_A_BLOCK, free_ports, run_tests

CLIENTS_FROM = 32768  # Linux gives ports from here on to those who dial


def test_no_port_has_two_meanings():
    thousands = [first + offset for first in PORT_THOUSANDS for offset in PORT_OFFSETS]
    assert len(set(thousands)) == len(thousands), sorted(thousands)
    assert max(thousands) + 1000 <= CLIENTS_FROM


def test_more_ports_than_a_block_are_claimed_whole():
    count = PORTS_A_BLOCK + 1
    ports = [port for base in (free_ports(count) for _ in range(4)) for port in range(base, base + count)]
    assert len(set(ports)) == len(ports)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
