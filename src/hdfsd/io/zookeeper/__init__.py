"""Adapter. Sessions with ZooKeeper, and the znodes that hdfsd keeps there. Read `session` first."""
