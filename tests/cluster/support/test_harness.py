"""Tests that run side by side must not meet each other's nodes."""

import sys

from harness import FIRST_EPHEMERAL_PORT, PORT_OFFSETS, PORT_THOUSANDS, PORTS_A_BLOCK, free_ports, run_tests


def test_no_port_has_two_meanings():
    thousands = [first + offset for first in PORT_THOUSANDS for offset in PORT_OFFSETS]
    assert len(set(thousands)) == len(thousands), sorted(thousands)
    assert max(thousands) < FIRST_EPHEMERAL_PORT


def test_more_ports_than_a_block_are_claimed_whole():
    count = PORTS_A_BLOCK + 1
    ports = [port for base in (free_ports(count) for _ in range(4)) for port in range(base, base + count)]
    assert len(set(ports)) == len(ports)
    assert max(ports) + max(PORT_OFFSETS) < FIRST_EPHEMERAL_PORT


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
