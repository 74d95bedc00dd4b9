"""Adapter. The election lock, in ZooKeeper, etcd, Kubernetes or a file. Read `etcd` first."""
