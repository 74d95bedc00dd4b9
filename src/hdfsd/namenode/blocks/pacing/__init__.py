"""Core. The pace of repairs: which DataNode gets how much work, and when it may ask for more. Read
`grants` first."""
