"""Clients, proxies and fault injectors that the tests share."""
