"""The parts of `make bench-age`, which compares an old cluster with a new one."""
