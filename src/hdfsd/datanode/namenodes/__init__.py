"""Driver. The DataNode's side of its NameNodes: heartbeats, reports and commands. Read `actor`
first."""
