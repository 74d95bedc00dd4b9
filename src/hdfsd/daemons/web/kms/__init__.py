"""Driver. The REST API of `hdfsd kms`. Read `api` first."""
