"""Adapter. Implements the interfaces of `base.ports` with the real world: files, processes, TCP,
HTTP, ssh and the lock services. Read `network` first, or `site` for how settings are read."""
