"""Adapter. `hdfsd dfsadmin`: the administration of NameNodes and DataNodes. Read `command` first,
which lists the subcommands."""
