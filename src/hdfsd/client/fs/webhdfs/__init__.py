"""Adapter. The file system behind `webhdfs://` and `swebhdfs://` URIs. Read `filesystem` first."""
