"""Rolling restarts, upgrades, and the data of older releases."""
