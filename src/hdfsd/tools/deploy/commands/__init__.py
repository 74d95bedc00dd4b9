"""Adapter. Implements `hdfsd init`, `prepare` and `await-mounts`. Read `init` first."""
