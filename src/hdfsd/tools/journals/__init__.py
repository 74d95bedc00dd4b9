"""Adapter. Implements `hdfsd journal`, which inspects a quorum and changes its members. Read
`command` first."""
