"""Driver. The simulated world of repeated calls. Read `seeds` first."""
