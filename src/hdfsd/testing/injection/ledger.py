"""Adapter. The directory `faults` of a cluster, which has one file for each fault in effect.

Tests, commands and daemons share faults only through these files. So a fault outlasts a restart of
its daemon, any process can heal it, and only users who may write to the directory can cause one.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from hdfsd.testing.injection.records import FaultRecord, Kind


class Ledger:
    def __init__(self, cluster_directory: str) -> None:
        self.directory = Path(cluster_directory, "faults")

    def add(self, record: FaultRecord) -> str:
        """Stores a fault and returns its name. Names sort by age."""
        self.directory.mkdir(0o700, exist_ok=True)
        name = f"{time.monotonic_ns():020}-{os.getpid()}"
        self._write(f"{name}.json", json.dumps(asdict(record)))
        return name

    def has(self, name: str) -> bool:
        return (self.directory / f"{name}.json").exists()

    def remove(self, name: str) -> None:
        (self.directory / f"{name}.json").unlink(missing_ok=True)

    def names(self) -> list[str]:
        """Returns the names of the faults, the oldest first."""
        try:
            files = os.listdir(self.directory)
        except FileNotFoundError:
            return []
        return sorted(file.removesuffix(".json") for file in files if file.endswith(".json"))

    def read(self) -> dict[str, FaultRecord]:
        """Returns the faults by name, the oldest first."""
        found = {}
        for name in self.names():
            with suppress(FileNotFoundError):  # Another process may just have healed it.
                fields = json.loads((self.directory / f"{name}.json").read_text())
                typed = {"kind": Kind(fields["kind"]), "local_paths": tuple(fields["local_paths"])}
                found[name] = FaultRecord(**fields | typed)
        return found

    def add_hit(self, name: str) -> None:
        """Counts a call that the fault has affected."""
        with open(self.directory / f"{name}.hits", "ab") as file:
            file.write(b".")

    def hits(self, name: str) -> int:
        try:
            return (self.directory / f"{name}.hits").stat().st_size
        except FileNotFoundError:
            return 0

    def confirm(self, daemon_id: str, names: Iterable[str]) -> None:
        """Stores which faults a daemon carries out now."""
        self._write(f"{daemon_id}.confirmed", "\n".join(names))

    def confirmed(self, daemon_id: str) -> list[str]:
        try:
            return (self.directory / f"{daemon_id}.confirmed").read_text().split()
        except FileNotFoundError:
            return []

    def _write(self, file_name: str, text: str) -> None:
        temporary = self.directory / f"{file_name}.new"
        temporary.write_text(text)
        temporary.replace(self.directory / file_name)
