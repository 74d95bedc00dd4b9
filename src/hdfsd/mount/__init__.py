"""Adapter. `hdfsd mount`: HDFS as a FUSE file system. Read `operations` first."""
