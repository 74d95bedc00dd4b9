"""Driver. A DataNode stores replicas, serves them to clients, and reports them to the NameNodes.
Read `server` first, which starts the parts."""
