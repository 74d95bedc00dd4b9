"""Core. Helps clients that know only one address, which moves to the active NameNode. Read
`selector` first, which does that in Kubernetes. `tickles` resets old connections to a floating IP
address."""
