"""Driver. Encryption keys: the client of a KMS, and the keys and rules of `hdfsd kms`. Read
`client` first, or `keyring` for the server's keys."""
