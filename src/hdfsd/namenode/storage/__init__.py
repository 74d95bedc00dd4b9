"""Driver. The NameNode's name directories."""
