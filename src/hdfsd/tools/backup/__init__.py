"""Adapter. Makes, verifies and restores the backups of `hdfsd backup`. Read `create` first, then
`manifest` for what a backup contains."""
