"""Adapter. Implements `hdfsd balancer`, `mover` and `sps`. Read `balancer` first."""
