"""Driver. hdfsd's HDFS client: it finds the active NameNode, and reads and writes blocks. Read
`namenodes.proxy` first for calls, then `file_writer` and `file_reader` for data. `fs` has the file
systems of the shell."""
