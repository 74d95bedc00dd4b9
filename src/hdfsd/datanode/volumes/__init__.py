"""Adapter. Replicas on disk, and the checks and upgrades of volumes. Read `store` first."""
