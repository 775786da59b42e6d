"""Load generators and their checkers, for both short tests and long runs."""
