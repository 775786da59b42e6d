"""Collections, queues and streams."""
