"""Adapter. The election lock, in ZooKeeper, etcd, Kubernetes or a file. Read `choose` first."""
