"""Core. Works on many rows of the block map at once, with numpy. Read `table` first."""
