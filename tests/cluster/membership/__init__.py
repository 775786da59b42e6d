"""Nodes that join, leave or move."""
