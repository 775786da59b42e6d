"""Clusters with several regions."""
