"""Adapter. `hdfsd completion`: completion for bash and zsh. Read `command` first."""
