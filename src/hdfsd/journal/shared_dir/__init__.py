"""Driver. Keeps the shared journal in a directory (`file://`), usually on NFS. Read `writer`
first."""
