"""Adapter. Implements the interfaces of `base.ports` with the operating system and network. Read
`network` first, or `site` for how settings are read."""
