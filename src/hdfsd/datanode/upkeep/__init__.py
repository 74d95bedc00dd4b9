"""Adapter. Background work on the volumes: scans, checks, changes and the cache in memory. Read
`volume_checker` first."""
