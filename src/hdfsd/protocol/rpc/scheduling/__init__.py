"""Driver. Fair scheduling of calls between users, and the other limits of an RPC server. Read
`scheduler` first."""
