"""Adapter. A cluster whose DataNodes join one after the other, so repairs have known sources."""

from __future__ import annotations

import os
import random
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HDFSD, Hadoop


class RepairCluster(SingleCluster):
    """`create` starts the NameNode and dn0, and `join` the other DataNodes."""

    def __init__(
        self, hadoop: Hadoop, kinds: Mapping[str, str], overrides: Mapping[str, str] | None = None
    ) -> None:
        self._excluded = hadoop.root / "excluded"
        self._excluded.write_text("")
        own = {"dfs.hosts.exclude": str(self._excluded), "dfs.permissions.enabled": "false"}
        super().__init__(hadoop, kinds, own | dict(overrides or {}))
        self._later = {name: self.kind_of.pop(name) for name in self.named("dn")[1:]}
        self.ours = self.shell_of(HDFSD)

    def join(self, *names: str) -> None:
        self.kind_of |= {name: self._later.pop(name) for name in names}
        self.start(*names)
        self.wait_until_writable("nn")

    def put(self, path: str, size_bytes: int, *, block_bytes: int) -> None:
        """Writes a file that repeats up to one MiB of random bytes, with a replication of 1."""
        piece, local = random.randbytes(min(size_bytes, 1 << 20)), self.local / "upload"
        with local.open("wb") as file:
            for start in range(0, size_bytes, len(piece)):
                file.write(piece[: size_bytes - start])
        options = (f"-Ddfs.blocksize={block_bytes}", "-Ddfs.replication=1")
        self.ours.must("dfs", *options, "-put", local.name, path)
        local.unlink()

    def put_tiny(self, path: str, blocks: int, replication: int = 1) -> None:
        """Writes a directory with so many blocks, a multiple of ten, in several threads."""
        (local := self.local / "tiny").mkdir()
        for number in range(blocks // 10):
            (local / str(number)).write_bytes(random.randbytes(10 * 512))
        options = ("-Ddfs.blocksize=512", f"-Ddfs.replication={replication}")
        self.ours.must("dfs", *options, "-put", local.name, path)

    def decommission(self, name: str) -> None:
        self._excluded.write_text(self.at(name, "data"))
        self.ours.must("dfsadmin", "-refreshNodes")

    def counter(self, name: str, counter: str) -> int:
        """Returns a counter of a DataNode's bean DataNodeActivity."""
        return int(self.bean(name, "DataNodeActivity*")[counter])

    def is_decommissioned(self) -> bool:
        return bool(self.bean("nn", "FSNamesystemState")["NumDecomLiveDataNodes"])

    def block_files(self, *names: str) -> list[Path]:
        """Returns the block files of these DataNodes, unfinished ones included."""
        return [
            Path(directory, file)
            for name in names
            for directory, _, files in os.walk(self.current(name))
            for file in files
            if file.startswith("blk_") and "." not in file
        ]

    def stored_bytes(self, *names: str) -> int:
        total = 0
        for file in self.block_files(*names):
            with suppress(FileNotFoundError):  # It has been finalized or deleted meanwhile.
                total += file.stat().st_size
        return total
