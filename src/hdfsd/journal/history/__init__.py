"""Core. Decides whether two copies of the journal have the same history. Read `lineage` first."""
