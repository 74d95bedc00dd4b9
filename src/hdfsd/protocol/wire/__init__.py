"""Data. Defines what two daemons share: messages, frames, packets and the tables of RPC methods.
Read `methods` first for RPC, and `packets` for block data."""
