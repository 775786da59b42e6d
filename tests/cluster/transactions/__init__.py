"""Transactions, scripts and functions."""
