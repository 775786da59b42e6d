"""Linearizable keyspaces."""
