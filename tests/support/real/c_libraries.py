"""Adapter. Builds the small C libraries that tests and benchmarks load with LD_PRELOAD."""

from __future__ import annotations

import subprocess
from pathlib import Path


def compiled(source: Path, directory: Path) -> Path:
    """Returns the library of a source file, and builds it unless the directory has it already."""
    library = directory / f"{source.stem}.so"
    if not library.exists():
        options = ("-O2", "-shared", "-fPIC", "-Wl,-z,now")
        subprocess.run(["cc", *options, "-o", library, source, "-ldl"], check=True)
    return library
