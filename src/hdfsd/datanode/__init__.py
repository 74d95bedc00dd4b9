"""Driver. Holds the DataNode, which stores replicas (`volumes`, `disk`), receives and serves them
(`data_port`, `writes`, `transfer`), and reports them to the NameNodes (`namenodes`). Read `server`
first, which starts these parts."""
