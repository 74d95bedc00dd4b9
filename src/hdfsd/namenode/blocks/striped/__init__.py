"""Core. The decisions about the block groups of erasure-coded files. Read `census` first."""
