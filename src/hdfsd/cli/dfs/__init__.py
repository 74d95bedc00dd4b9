"""Adapter. `hdfsd dfs`: the file system shell."""
