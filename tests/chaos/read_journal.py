"""Adapter. Copies all transactions of the configured journal into one segment file.

python -m tests.chaos.read_journal DIRECTORY
"""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

from hdfsd.base.config.nameservices import local_namenode
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import TxId
from hdfsd.daemons.namenode.name_directories import name_storage
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.site import configuration_of, current_user, is_local_host
from hdfsd.journal.editlog import files, segment
from hdfsd.namenode.edits.shared_journal import open_journal


async def main(target: Path) -> None:
    conf, _ = configuration_of([])
    settings = NameNodeSettings.of_namenode(conf, *local_namenode(conf, is_local_host))
    ports = RealPorts()
    info = name_storage(settings, ports).read_info()
    journal = open_journal(settings, info, ports, current_user())
    partial, next_txid = target / "partial", TxId(1)
    try:
        with partial.open("wb") as edits:
            edits.write(segment.header())
            while (chunk := await journal.edits(next_txid)).count:
                edits.write(chunk.data)
                next_txid = TxId(chunk.last_txid + 1)
    finally:
        await journal.close()
    partial.rename(target / files.finalized_name(TxId(1), TxId(next_txid - 1)))


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1])))
