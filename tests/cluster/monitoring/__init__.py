"""INFO, metrics, alerts and health checks."""
