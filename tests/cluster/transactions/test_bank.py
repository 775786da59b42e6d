"""Transfers between slots are complete or absent, whichever nodes fail. `acceptance.py bank` is the long version."""

import sys

from harness import run_tests
from workloads.bank import ACCOUNTS, OPENING_BALANCE, Transfer, bank, discrepancies
from workloads.history import FAILED, IN_DOUBT, OK


def passes_audit(outcome, debit, credit, receipt):
    transfer = Transfer(*ACCOUNTS[:2], "receipt", 5)
    stored = dict.fromkeys(ACCOUNTS, OPENING_BALANCE) | {"receipt": receipt}
    stored[transfer.source] -= debit
    stored[transfer.destination] += credit
    return not discrepancies({transfer: outcome}, stored)


def test_the_audit_accepts_only_complete_or_absent_transfers():
    amounts = (0, 5, 10)
    accepted = {(outcome, debit, credit, receipt) for outcome in (OK, FAILED, IN_DOUBT) for debit in amounts
                for credit in amounts for receipt in amounts if passes_audit(outcome, debit, credit, receipt)}
    assert accepted == {(OK, 5, 5, 5), (FAILED, 0, 0, 0), (IN_DOUBT, 5, 5, 5), (IN_DOUBT, 0, 0, 0)}, accepted


def test_the_books_are_exact_after_kills_pauses_and_restarts():
    bank(fault_count=10, seed=1)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
