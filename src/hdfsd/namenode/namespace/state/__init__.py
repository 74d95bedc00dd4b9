"""Core. The tables that hold inodes, leases and snapshots. Read `tree` first."""
