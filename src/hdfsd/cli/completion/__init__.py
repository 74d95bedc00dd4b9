"""Adapter. `hdfsd completion`: completion for bash and zsh."""
