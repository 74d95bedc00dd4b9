"""Core. One address that follows the active NameNode."""
