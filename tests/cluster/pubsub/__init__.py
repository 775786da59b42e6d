"""Pub/sub, keyspace notifications and client tracking."""
