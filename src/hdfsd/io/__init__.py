"""Adapter. Implements the interfaces of `ports` with the operating system and the network. Read
`network` first, or `site` for how settings are read."""
