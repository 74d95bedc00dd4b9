"""Driver. The handlers of the NameNode's RPC protocols. Read `client` first, then `client_names`
for typical handlers."""
