"""Core. Holds the columns and records of which the tree consists. Read `inode` first."""
