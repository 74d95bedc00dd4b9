"""Core. The SASL mechanisms GSSAPI and DIGEST-MD5, for RPC and for the data port. Read `levels`
first."""
