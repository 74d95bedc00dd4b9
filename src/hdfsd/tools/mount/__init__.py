"""Adapter. `hdfsd mount`: HDFS as a FUSE file system. Read `operations` first.

`binding` passes the kernel's requests to `names`, `attributes` and `operations`. The cores `inodes`
and `rules` decide which file a request means, and what is done or refused.
"""
