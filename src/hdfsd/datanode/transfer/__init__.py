"""Adapter. What all transfers of blocks share: connections, limits and the sending of replicas.
Read `peers` first."""
