"""Adapter. Commands that examine a cluster or its files, such as `fsck` and `oiv`. Each command has
its own modules; read `fsck` first for an example."""
