"""Memory limits, eviction and overload."""
