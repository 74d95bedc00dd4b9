"""Adapter. The command line and the output of `hdfsd distcp`. Read `command` first."""
