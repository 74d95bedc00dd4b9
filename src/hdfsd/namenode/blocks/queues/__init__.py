"""Core. Queues the replicas that DataNodes must delete. Read `deletions` first."""
