"""Nodes that are killed, paused and partitioned."""
