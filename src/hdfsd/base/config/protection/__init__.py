"""Data. The settings of authentication, groups, tokens and encryption. Read `security` first."""
