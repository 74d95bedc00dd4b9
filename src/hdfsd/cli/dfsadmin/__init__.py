"""Adapter. `hdfsd dfsadmin`: the administration of NameNodes and DataNodes."""
