"""Adapter. Copies, moves and rebuilds blocks, and computes their checksums. Read `block_copy`
first."""
