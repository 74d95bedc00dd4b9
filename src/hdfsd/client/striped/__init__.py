"""Adapter. Reads and writes the block groups of erasure-coded files."""
