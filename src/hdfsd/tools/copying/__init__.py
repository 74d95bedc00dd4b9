"""Adapter. Copies trees between file systems, for `hdfsd distcp` and `hdfsd mirror`. The shell
and the mount share its copy of one file. Read `tree_copy` first."""
