"""Core. The racks of DataNodes and clients. Read `racks` first."""
