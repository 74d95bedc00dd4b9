"""Adapter. Backups of the metadata: `hdfsd backup`. The package `backup` is the BackupNode."""
