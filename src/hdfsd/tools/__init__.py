"""Adapter. Holds the programs for operators and users, each in a folder with its command line. Read
`snapshots.commands.command` first for an example."""
