"""Data. Implements what Hadoop's processes say to each other: messages (`wire`), calls (`rpc`),
block data (`transfer`), authentication (`security`), parity (`erasure`) and encryption keys
(`kms`). Read `wire.methods` first, and then `rpc.dispatcher`."""
