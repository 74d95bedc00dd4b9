"""Driver. Holds hdfsd's HDFS client, which finds the active NameNode, and reads and writes blocks.
Read `namenodes.proxy` first for calls, then `file_writer` and `file_reader` for data. `fs` has the
synchronous file systems that the shell and the tools use."""
