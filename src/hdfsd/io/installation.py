"""Adapter. Advice on adding a Python library to the installation that runs this process."""

from __future__ import annotations

import shlex
import sys
from importlib.util import find_spec

PACKAGE_PREFIX = "/usr/lib/hdfsd"
PACKAGED = ("awscrt", "botocore", "pyarrow", "pyfuse3", "s3fs")
"""The optional libraries that `packaging/debian/build` includes."""


def how_to_install(library: str) -> str:
    """Returns the command that adds a library, or the alternative if there is no such command."""
    if sys.prefix == PACKAGE_PREFIX:
        if library in PACKAGED:
            return "apt-get install --reinstall ./hdfsd_*.deb"
        return "the Debian package takes no further libraries, so install a second hdfsd with pip"
    python = shlex.quote(sys.executable)
    if find_spec("pip") is None:
        return f"uv pip install --python {python} {library}"
    return f"{python} -m pip install {library}"
