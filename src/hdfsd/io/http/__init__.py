"""Adapter. The HTTP port, as server and as client."""
