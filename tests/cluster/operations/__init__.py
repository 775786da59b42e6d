"""Configuring, starting and stopping a node, and the operator's procedures."""
