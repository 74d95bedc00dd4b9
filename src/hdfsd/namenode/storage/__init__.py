"""Driver. The NameNode's name directories. Read `name_directories` first."""
