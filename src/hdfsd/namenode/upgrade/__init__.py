"""Driver. Upgrades and rollbacks, offline and rolling."""
