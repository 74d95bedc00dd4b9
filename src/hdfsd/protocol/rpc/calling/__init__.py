"""Driver. Implements the client's side of Hadoop RPC. Read `client` first."""
