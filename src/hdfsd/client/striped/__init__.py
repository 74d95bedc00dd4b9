"""Adapter. Reads and writes the block groups of erasure-coded files. Read `group_writer` first."""
