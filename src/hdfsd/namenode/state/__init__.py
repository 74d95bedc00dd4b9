"""Core. What a NameNode keeps in memory: namespace, blocks and the retry cache. Read `state`
first."""
