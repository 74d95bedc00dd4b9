"""Core. Checks files and their blocks for the NameNode's /fsck page, with the texts of Hadoop. Read
`tree_walk` first, then `file_check`."""
