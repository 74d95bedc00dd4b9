"""Adapter. The synchronous file systems of the shell: HDFS, WebHDFS, ViewFs and local files. Read
`filesystem_types` first, then `filesystems`."""
