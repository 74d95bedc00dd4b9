"""Core. A standby NameNode follows the edit log, applies it, and saves checkpoints. Read `tailer`
first."""
