"""Driver. The pages of all daemons other than the NameNode. Read `journalnode_pages` first for a
small example."""
