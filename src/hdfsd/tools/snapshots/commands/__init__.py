"""Adapter. `hdfsd snapshots`. Read `command` first."""
