"""Driver. Finds the NameNode that serves a call, also across a failover. Read `proxy` first."""
