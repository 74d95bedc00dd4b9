"""Core. Sums up blocks and DataNodes for operators. Read `datanode_totals` first."""
