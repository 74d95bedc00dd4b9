"""Adapter. The HTTP port, as server and as client. Read `server_and_client` first."""
