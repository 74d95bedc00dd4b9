"""Data. Holds the ids, errors, paths and units that every package may import. Read `errors`
first."""
