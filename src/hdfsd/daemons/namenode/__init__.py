"""Adapter. The NameNode's wiring and its offline commands, such as `-format`. Read `daemon`
first."""
