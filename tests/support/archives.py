"""Adapter. Unpacks the archives that belong to the tests."""

from __future__ import annotations

import os
import tarfile
from pathlib import Path


def unpack(archive: Path, target: Path) -> None:
    """The files belong to the current user, also if that is root."""
    with tarfile.open(archive) as packed:
        if hasattr(tarfile, "data_filter"):
            packed.extractall(target, filter="data")
            return
        # Debian 12 has Python 3.11.2, and filters came with 3.11.4.
        for member in packed.getmembers():
            member.uid, member.gid, member.uname, member.gname = os.getuid(), os.getgid(), "", ""
        packed.extractall(target)
