"""Adapter. The replicas of all volumes, and the changes of their states. Read `store` first."""
