"""Adapter. The parts of `make bench-warehouse`. Read `history` first, then `bad_day`."""
