"""Driver. hdfsd's HDFS client: it finds the active NameNode, and reads and writes blocks. Read
`proxy` first for calls, then `file_writer` and `file_reader` for data."""
