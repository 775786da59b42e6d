"""Failing disks, and damaged or lost files."""
