"""Adapter. The parts of `make bench-dense`. Read `parts` first, then the work that it runs:
`replicas`, `streams` and `delay`."""
