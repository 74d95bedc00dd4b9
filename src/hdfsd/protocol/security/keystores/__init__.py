"""Core. Java's key stores and the names of its cipher suites. Read `jks` first."""
