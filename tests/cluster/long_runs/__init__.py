"""The runs of `make acceptance` and `make namespaces`."""
