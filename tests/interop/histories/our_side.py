"""Adapter. The state of our NameNode after a start from the files of a history."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import replace
from functools import cache
from pathlib import Path

from hdfsd.journal.editlog import segment
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from hdfsd.namenode.namespace.query.status import located_file
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from simulator.ports.randomness import SimDice
from tests.interop.histories.dumps import SUPERUSER, Dump, dump_of
from tests.support.fakes.small_namenode import INFO, FrameLog, settings

_settings = cache(settings)


class OurNameNode:
    def __init__(self, image: bytes, keys: dict[str, str], *, is_strict: bool) -> None:
        chosen = _settings(**keys)
        namespace = new_namespace(chosen, "hdfs", 0)
        self.repairs: list[str] = []
        self._header = load(image, namespace, "image", None if is_strict else self.repairs.append)
        self.state = NameNodeState(
            info=INFO,
            namespace=namespace,
            blocks=BlockManager(replace(chosen.blocks), SimDice("histories"), INFO),
            applied_txid=self._header.txid,
            retry_life_ms=chosen.retry_cache_expiry_ms,
        )
        list(self.state.load_blocks_in_steps())

    def replay(self, path: Path) -> None:
        state, data = self.state, path.read_bytes()
        layout_version, offset = segment.read_header(data, path.name)
        steps = replay(
            data,
            layout_version,
            next_txid=state.applied_txid + 1,
            where=path.name,
            apply=lambda op, txid: state.replay(op, txid, 0),
            apply_run=lambda edits: replay_run(state, edits, 0),
            offset=offset,
        )
        list(steps)
        list(state.free_waiting())

    def delete_snapshot(self, root: str, name: str, now_ms: int) -> None:
        state = self.state
        state.log = FrameLog(state.applied_txid)  # type: ignore[assignment]
        request = RequestInfo(SUPERUSER, now_ms)
        state.commit(snapshots.delete(state.namespace, request, root, name), 0)
        list(state.free_waiting())

    def image(self) -> bytes:
        header = ImageHeader(self._header.namespace_id, self.state.applied_txid)
        return b"".join(save(self.state.namespace, header))

    def dump(self, unlisted: Container[str] = ()) -> Dump:
        """Returns the files with the stamps that readers get, which come from the block map."""
        dump, blocks = dump_of(self.state.namespace, unlisted), self.state.blocks.blocks
        for path, entry in dump.items():
            for block in entry.get("blocks", ()):
                row = blocks.row(block[0])
                assert row != NO_ROW, f"lost block: {block[0]} of {path} is not in the block map"
                assert blocks.length(row) >= block[2] or not blocks.is_complete(row), (
                    f"short block: {path} needs {block}, which has {blocks.length(row)} bytes"
                )
                block[1] = blocks.gen_stamp(row)
        return dump

    def block_ids(self) -> set[int]:
        blocks = self.state.blocks.blocks
        return {blocks.block_id(row) for row in blocks.rows()}

    def unfinished_ids(self, shown: Dump) -> set[int]:
        """Returns the blocks that are in use although no file shows a byte of them: the empty last
        blocks of files in snapshots, and the sources of unfinished truncations."""
        ns = self.state.namespace
        recoveries = [file.recovery for file in ns.open_files.values()]
        recoveries += [block.recovery for block in ns.snapshots.unfinished_blocks.values()]
        found: set[int] = {each.source.block_id for each in recoveries if each and each.source}
        for path in (path for path, entry in shown.items() if "blocks" in entry):
            found.update(block.block_id for block in located_file(ns, None, path, 0).blocks)
        return found
