"""Adapter. Builds each daemon from its settings, the real ports, cores and drivers. Read
`run_daemon` first, then `journalnode` for a small example."""
