"""Driver. Holds the edit log that the NameNodes share: its format, the JournalNode that stores it,
and the NameNode's writer and reader. Read `quorum.writer` first, and then `node.acceptor`."""
