"""Adapter. Receives blocks as one node of a write pipeline. Read `block_write` first."""
