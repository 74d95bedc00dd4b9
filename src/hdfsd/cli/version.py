"""Adapter. `hdfsd version`: prints the compatible version of Hadoop, then hdfsd's own version.

Scripts take the second word of the first line, of the only line with `Hadoop`, or of the first with
`hdfsd`.
"""

from __future__ import annotations

import platform
from collections.abc import Sequence
from pathlib import Path

import hdfsd
from hdfsd.base import native
from hdfsd.base.command_syntax import Syntax

SYNTAX = Syntax()


def main(arguments: Sequence[str]) -> int:
    """Prints the versions. It ignores all arguments, as Hadoop does."""
    print(f"Hadoop {hdfsd.HADOOP_VERSION}")
    print(f"hdfsd {hdfsd.__version__}")
    print(f"Python {platform.python_version()} on {platform.system().lower()}-{platform.machine()}")
    print(native.describe())
    print(f"This command was run using {Path(hdfsd.__file__).parent}")
    return 0
