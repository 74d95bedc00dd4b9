"""Core. One address that follows the active NameNode. Read `selector` first."""
