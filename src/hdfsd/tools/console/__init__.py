"""Adapter. The options, output and calls to daemons that several commands share. Read
`paths_and_commands` first."""
