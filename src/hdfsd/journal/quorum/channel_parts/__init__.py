"""Driver. Holds the five parts of `quorum.channels.JournalChannels`, one for each of its jobs. Read
`node_set` first, on which the others build."""
