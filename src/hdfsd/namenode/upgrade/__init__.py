"""Driver. Upgrades and rollbacks, offline and rolling. Read `plan` first."""
