"""Adapter. Runs a whole cluster as processes on one machine, for `hdfsd cluster` and for tests.
Read `layout` first, then `launcher`."""
