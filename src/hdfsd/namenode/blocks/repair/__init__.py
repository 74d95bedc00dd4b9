"""Core. Gives each block the right number of replicas. Read `redundancy` first."""
