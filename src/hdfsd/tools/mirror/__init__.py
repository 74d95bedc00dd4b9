"""Adapter. `hdfsd mirror`: keeps a directory of another cluster equal to snapshots of its source.
Read `rounds` first."""
