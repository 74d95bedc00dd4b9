"""Driver. The election's lock as a lease in etcd or Kubernetes. Read `coordination` first."""
