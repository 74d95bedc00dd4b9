"""Adapter. Copies trees between file systems, for `hdfsd distcp` and `hdfsd mirror`. Read
`tree_copy` first."""
