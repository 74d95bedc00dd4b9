"""Adapter. The settings of all daemons in one module. Its names are in `members.tsv`."""
