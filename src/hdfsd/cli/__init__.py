"""Adapter. Implements the command `hdfsd`, with the file system shell (`dfs`) and the commands for
administrators (`dfsadmin`, `admin`). Read `main` first: it finds the module of each subcommand, and
imports only that."""

import sys

# Every way to start the command passes here before it imports a module that only Linux has.
if sys.platform != "linux":
    raise SystemExit(
        "hdfsd runs only on Linux: on macOS or Windows, use a container, a virtual machine or WSL 2"
    )
