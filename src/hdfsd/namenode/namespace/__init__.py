"""Core. Holds the tree of files with their permissions, leases and snapshots. `mutate` turns a
request into edits, and only `apply` changes the tree. Read `apply` first."""
