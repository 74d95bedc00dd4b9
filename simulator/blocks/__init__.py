"""Driver. The simulated world of DataNodes, writers and readers. Read `seeds` first."""
