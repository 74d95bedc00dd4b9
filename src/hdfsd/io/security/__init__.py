"""Adapter. Credentials, TLS contexts and the groups of users. Read `login` first."""
