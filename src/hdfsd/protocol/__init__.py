"""Data. Implements what Hadoop's processes say to each other: messages, RPC, block transfer,
authentication, parity and keys. Read `wire.methods` first, and then `rpc.dispatcher`."""
