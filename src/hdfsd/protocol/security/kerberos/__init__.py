"""Core. Principals, the user names that they stand for, and the causes of Kerberos errors. Read
`names` first."""
