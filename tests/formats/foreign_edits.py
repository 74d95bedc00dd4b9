"""Adapter. Appends a segment to a journal: the ops that only a NameNode of Hadoop writes.

Run by make.py, with the hdfsd whose format is kept: `foreign_edits.py NAMENODE_CONF_DIR ROUND`. The
JournalNodes run, and no NameNode does. A second round needs other names and higher ids.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Iterator

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import GenStamp, TxId
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.site import configuration_of, current_user, is_local_host
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.storage.name_directories import NameStorage

OWNER = ops.PermissionStatus("alice", "staff", 0o755)
TIME_MS = 1_700_000_000_000
"""Any; what expires is later."""
LATER_MS = TIME_MS + (1 << 40)
IDS_OF_A_ROUND = 20_000


def foreign(turn: int) -> Iterator[ops.EditOp]:
    """`turn` is 1, 2, …"""
    top, inode_id = f"/foreign{turn}", turn * IDS_OF_A_ROUND
    yield ops.MkdirOp(inode_id, top, TIME_MS, TIME_MS, OWNER)
    yield ops.SymlinkOp(inode_id + 1, f"{top}/link", "../target", TIME_MS, TIME_MS, OWNER)
    yield ops.SetNSQuotaOp(top, 100)
    yield ops.ClearNSQuotaOp(top)
    yield ops.SetStoragePolicyOp(top, 7)
    yield ops.SetGenstampV1Op(GenStamp(1000 + turn))
    yield from _empty_file(f"{top}/empty", inode_id + 2, turn)
    yield from _secrets(turn)
    yield from _cache(top, turn)
    yield from _policies(turn)
    yield ops.RollingUpgradeStartOp(TIME_MS)
    yield ops.RollingUpgradeFinalizeOp(TIME_MS + 1)


def _empty_file(path: str, inode_id: int, turn: int) -> Iterator[ops.EditOp]:
    """Its writer lost the lease to another one. It has no byte, so no DataNode is missed."""
    yield ops.AddOp(
        inode_id, path, 1, TIME_MS, TIME_MS, 1024, (), OWNER, (), (), "c1", "h1", False, 0, 0
    )
    yield ops.ReassignLeaseOp("c1", path, "c2")
    yield ops.UpdateBlocksOp(path, ())
    yield ops.CloseOp(0, path, 1, TIME_MS, TIME_MS, 1024, (), OWNER)


def _secrets(turn: int) -> Iterator[ops.EditOp]:
    yield ops.UpdateMasterKeyOp(ops.DelegationKey(turn, LATER_MS, b"secret"))
    tokens = [
        ops.DelegationTokenIdentifier("alice", "yarn", "", TIME_MS, LATER_MS, number, turn)
        for number in (10 * turn, 10 * turn + 1)
    ]
    for token in tokens:
        yield ops.GetDelegationTokenOp(token, LATER_MS)
    yield ops.RenewDelegationTokenOp(tokens[0], LATER_MS + 1)
    yield ops.CancelDelegationTokenOp(tokens[1])


def _cache(top: str, turn: int) -> Iterator[ops.EditOp]:
    kept, gone = f"pool{turn}", f"gone{turn}"
    for name in (kept, gone):
        yield ops.AddCachePoolOp(ops.CachePool(name, "alice", "staff", 0o755, 1 << 30, LATER_MS, 2))
    yield ops.ModifyCachePoolOp(ops.CachePool(kept, None, None, 0o700, None, None, None))
    for number in (10 * turn, 10 * turn + 1):
        directive = ops.CacheDirective(number, top, 1, kept, LATER_MS)
        yield ops.AddCacheDirectiveInfoOp(directive)
    changed = ops.CacheDirective(10 * turn, None, 3, None, None)
    yield ops.ModifyCacheDirectiveInfoOp(changed)
    yield ops.RemoveCacheDirectiveInfoOp(10 * turn + 1)
    yield ops.RemoveCachePoolOp(gone)


def _policies(turn: int) -> Iterator[ops.EditOp]:
    """Yields edits of erasure coding policies that no file uses."""
    for cells in (turn, turn + 100):
        schema = ops.ErasureCodingPolicy("rs", 4, 2, cells * 1024, (("a", "b"),))
        yield ops.AddErasureCodingPolicyOp(schema)
    yield ops.EnableErasureCodingPolicyOp(f"RS-4-2-{turn}k")
    yield ops.DisableErasureCodingPolicyOp(f"RS-4-2-{turn}k")
    yield ops.RemoveErasureCodingPolicyOp(f"RS-4-2-{turn + 100}k")


async def append(conf_dir: str, turn: int) -> None:
    conf, _ = configuration_of(["--config", conf_dir])
    settings = NameNodeSettings.from_configuration(conf, is_local_host)
    world = RealPorts()
    storage = NameStorage(
        disk=world.disk, image_dirs=settings.name_dirs, edits_dirs=settings.edits_dirs
    )
    info = storage.read_info()
    journal = open_journal(settings, info, world, current_user())
    first_txid = TxId(await journal.recover() + 1)
    found = [ops.StartLogSegmentOp(), *foreign(turn), ops.EndLogSegmentOp()]
    frames = b"".join(codec.encode(op, TxId(first_txid + i)) for i, op in enumerate(found))
    await journal.start_segment(first_txid, info.storage.layout_version)
    await journal.write(first_txid, len(found), frames)
    await journal.finalize_segment(first_txid, TxId(first_txid + len(found) - 1))
    await journal.close()
    await world.http_client.close()


if __name__ == "__main__":
    asyncio.run(append(sys.argv[1], int(sys.argv[2])))
