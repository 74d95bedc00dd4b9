"""Core. Decides where the replicas of a block belong, and which of them are surplus. Read `choice`
first."""
