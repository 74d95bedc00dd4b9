"""Adapter. `hdfsd dfs`: the file system shell. Read `shell` first, which lists the commands."""
