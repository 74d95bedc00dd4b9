"""Adapter. Writes transactions to hdfsd's quorum journal, for bench/journal.py.

    python -m bench.clients.journal_writer JOURNAL HOST:PORT HOST:PORT HOST:PORT …

Each command is a line, and each reply a line of JSON:

    rate WRITERS SECONDS   each writer waits for one transaction, then for the next, and so on
    roll                   finalizes the segment and starts the next: slow journals rejoin
    fill BYTES             writes an unfinished segment of that size, in large batches
    recover                measures the time that a new writer needs to recover the journal

One flush is in progress at a time, as in every NameNode; later transactions wait for the next. So a
writer never sends a batch before a majority has the previous one.
"""

from __future__ import annotations

import asyncio
import json
import struct
import sys
from time import perf_counter
from typing import Any
from zlib import crc32

import uvloop

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.ids import Address, NamespaceInfo, StorageInfo, TxId
from hdfsd.io.clock import RealClock
from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.journal.editlog.codec import encode
from hdfsd.journal.editlog.ops import MkdirOp, PermissionStatus
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.journal import QuorumJournal

NAMESPACE = NamespaceInfo(StorageInfo(-67, 4711, 1700000000000, "CID-bench"), "BP-1-127.0.0.1-1")
FILL_BYTES = 1 << 20
"""The size of one batch of `fill`."""
FILL_WINDOW = 4
"""The number of batches that `fill` keeps in flight."""
SAMPLE = encode(
    MkdirOp(20_000, "/bench/mkdirs/0/x1234", 1, 1, PermissionStatus("hdfs", "supergroup", 0o755)), 1
)
HEAD, BODY = SAMPLE[:5], SAMPLE[13:-4]
_TXID = struct.Struct(">q")
_CHECKSUM = struct.Struct(">I")


def frames(first: int, count: int) -> bytes:
    """Builds complete transactions cheaply: only the txid and the checksum differ."""
    parts = []
    for txid in range(first, first + count):
        content = b"".join((HEAD, _TXID.pack(txid), BODY))
        parts += content, _CHECKSUM.pack(crc32(content))
    return b"".join(parts)


class Writer:
    """The writer of one journal. Each recovery replaces its connections with new ones."""

    def __init__(self, journal_id: str, addresses: list[Address]) -> None:
        self._journal_id = journal_id
        self._addresses = addresses
        self._http = RealHttpClient()
        self._journal = self._new_journal()
        self._first = 0
        self._next = 0

    def _new_journal(self) -> QuorumJournal:
        return QuorumJournal(
            JournalChannels(
                self._addresses,
                self._journal_id,
                NAMESPACE,
                network=TcpNetwork(),
                clock=RealClock(),
                dice=RealDice(),
                user="root",
                settings=QuorumSettings.from_configuration(Configuration.parse([], {})),
            ),
            self._http,
        )

    async def run(self, word: str, *arguments: str) -> dict[str, Any]:
        """Runs one command."""
        work: dict[str, Any] = {
            "open": self.open,
            "rate": self.rate,
            "roll": self.roll,
            "fill": self.fill,
            "recover": self.recover,
        }
        found: dict[str, Any] = await work[word](*arguments)
        return found

    async def open(self) -> dict[str, Any]:
        """Formats the journals and starts the first segment."""
        await self._journal.format(NAMESPACE, force=True)
        last = await self._journal.recover()
        await self._start(last + 1)
        return {}

    async def _start(self, first: int) -> None:
        self._first = self._next = first
        await self._journal.start_segment(TxId(first))

    async def roll(self) -> dict[str, Any]:
        if self._next == self._first:
            await self._write(1)
        await self._journal.finalize_segment(TxId(self._first), TxId(self._next - 1))
        await self._start(self._next)
        return {}

    def _write(self, count: int) -> asyncio.Future[None]:
        first, self._next = self._next, self._next + count
        return self._journal.write(TxId(first), count, frames(first, count))

    async def rate(self, writers: str, seconds: str) -> dict[str, Any]:
        """Measures flushes that each hold one transaction of every writer."""
        count, took = int(writers), []
        began = now = perf_counter()
        end = began + float(seconds)
        while now < end:
            asked = now
            await self._write(count)
            now = perf_counter()
            took.append(now - asked)
        return summary(took, len(took) * count / (now - began))

    async def fill(self, size: str) -> dict[str, Any]:
        per_batch = FILL_BYTES // len(SAMPLE)
        waiting: list[asyncio.Future[None]] = []
        for _ in range(int(size) // (per_batch * len(SAMPLE)) + 1):
            waiting.append(self._write(per_batch))
            if len(waiting) == FILL_WINDOW:
                await waiting.pop(0)
        await asyncio.gather(*waiting)
        # A majority is not enough: a recovery may ask the third journal.
        while any(row.in_sync and row.lag_txns for row in self._journal.health()):
            await self._journal.confirm()
        return {"last_txid": self._next - 1}

    async def recover(self) -> dict[str, Any]:
        await self._journal.close()
        self._journal = self._new_journal()
        began = perf_counter()
        last = await self._journal.recover()
        return {"seconds": perf_counter() - began, "last_txid": last}


def summary(took: list[float], per_second: float) -> dict[str, Any]:
    """Returns the figures of a rate measurement; `took` is in seconds."""
    took.sort()
    return {
        "per_second": per_second,
        "count": len(took),
        "p50_ms": took[len(took) // 2] * 1e3,
        "p99_ms": took[len(took) * 99 // 100] * 1e3,
    }


async def main() -> None:
    journal_id, *hosts = sys.argv[1:]
    writer = Writer(journal_id, [Address.parse(host) for host in hosts])
    loop = asyncio.get_running_loop()
    while line := await loop.run_in_executor(None, sys.stdin.readline):
        print(json.dumps(await writer.run(*line.split())), flush=True)


if __name__ == "__main__":
    uvloop.run(main())
