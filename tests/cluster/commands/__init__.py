"""Redis commands and connections."""
