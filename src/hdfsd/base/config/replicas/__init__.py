"""Data. The settings for placing, storing and sending replicas. Read `blocks` first."""
