"""Core. Parses site files, and turns their keys into typed settings. Read `configuration` first.
`keys.tsv` lists every key with its default."""
