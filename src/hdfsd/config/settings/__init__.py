"""Data. The typed settings of each daemon and client. Read `journalnode` first for a small
example."""
