"""Adapter. Makes, verifies and restores the backups of `hdfsd backup`. The package `backup` is
something else, the BackupNode. Read `create` first, then `manifest` for what a backup contains."""
