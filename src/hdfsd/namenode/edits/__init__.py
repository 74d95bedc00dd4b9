"""Driver. Writes and reads the NameNode's edit log, locally and in the shared journal. Read
`committer` first."""
