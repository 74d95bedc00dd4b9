"""Core. Plans the move of a running Hadoop cluster to hdfsd and back (`hdfsd migrate check`). Read
`assessment` first, then `steps`."""
