"""Core. The failover controller watches its NameNode, and takes part in the election of the active.
Read `controller` first. `policy` decides whether to stand for election, and `elector` how."""
