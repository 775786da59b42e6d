"""TLS, users and malformed input."""
