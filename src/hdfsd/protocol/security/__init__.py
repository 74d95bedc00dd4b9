"""Core. Decides who a caller is, with Kerberos names, SASL, tokens and the rules for proxy users.
Read `sasl` first."""
