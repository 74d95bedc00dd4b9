"""Driver. Draws and runs the seeds of each simulated world. Read `cluster_seeds` first."""
