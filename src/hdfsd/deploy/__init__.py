"""Adapter. Sets up a production cluster: its files (`hdfsd init`) and storage (`hdfsd prepare`)."""
