"""Core. Records which DataNode has which replica, and decides what to copy, move or delete. Read
`manager` first, which connects the parts. `blockmap` is the table of all blocks."""
