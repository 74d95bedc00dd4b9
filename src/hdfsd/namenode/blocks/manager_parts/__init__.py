"""Core. The parts of the block manager, one for each job; blocks.manager connects them. Read
`writes` first, then `reports`."""
