"""Driver. The handlers of a NameNode behind an RPC server, with or without the extension."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Sequence
from functools import partial
from unittest.mock import patch

from hdfsd.base import native
from hdfsd.base.ports.audit_output import AuditOutput
from hdfsd.namenode.background.file_keys import FileKeys, KeySource
from hdfsd.namenode.calls.audit import AuditLog
from hdfsd.namenode.calls.native_calls import run_handlers, run_key
from hdfsd.namenode.calls.routed_calls import RoutedCalls
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.state.background_work import repeat
from hdfsd.namenode.state.write_replies import Created, packed, unpacked
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Response
from hdfsd.protocol.rpc.policy import Stages
from hdfsd.protocol.rpc.runs import Answered, Run, RunHandler
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method
from tests.support.child_ids import child_ids
from tests.support.fakes.recording_transport import OneAddress, RecordingTransport
from tests.support.fakes.small_namenode import CLIENT, HandlerRig
from tests.support.random_calls import NODES
from tests.support.usage_from_scratch import used_below

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods


class ServedNameNode(HandlerRig):
    def __init__(
        self,
        *,
        extension: bool,
        active: bool = True,
        audit: AuditOutput | None = None,
        kms: KeySource | None = None,
        sizes_seed: object = None,
        **keys: str,
    ) -> None:
        self.answered_natively: Counter[str] = Counter()
        self.native_txids: set[int] = set()
        """The transactions that the extension has made."""
        self.longest_run = 0
        self.has_extension = extension
        self._switch = patch.object(native, "AVAILABLE", extension)
        with self._switch:
            super().__init__(active=active, sizes_seed=sizes_seed, **keys)
            if kms is None:
                handlers = run_handlers(self.context)
            else:
                self.file_keys = FileKeys(self.state, self.clock, self.settings.zones, lambda: kms)
                self.serve_with(file_keys=self.file_keys)
                handlers = run_handlers(self.context, self.file_keys.take)
        stage = None
        if audit is not None:
            stage = AuditLog(self.settings.audit, audit, self.state, self.clock, self._check_state)
            handlers = stage.watch_runs(handlers)
        self.add_nodes(*NODES)
        self.server = RpcServer(
            {CLIENT_PROTOCOL: self.client},
            clock=self.clock,
            state_id=lambda: self.state.applied_txid,
        )
        self.server.policy.stages = Stages(
            runs={key: partial(self._counted, key[1], one) for key, one in handlers.items()},
            repeat=partial(repeat, self.state),
            audit=stage,
            routers=RoutedCalls(self.settings.ip_proxy_users),
            run_key=run_key,
            runs_mix_users=True,
        )
        self._network = OneAddress()

    def _check_state(self, method: Method) -> None:
        if (check_state := self.server.policy.stages.check_state) is not None:
            check_state(method)

    def _counted(self, method: str, handler: RunHandler, run: Run) -> Answered:
        before = self.state.applied_txid
        count, frames = handler(run)
        self.native_txids.update(range(before + 1, self.state.applied_txid + 1))
        self.answered_natively[method] += count
        self.longest_run = max(self.longest_run, count)
        return count, frames

    async def connect(
        self, user: str = "hdfs", transport: RecordingTransport | None = None
    ) -> RecordingTransport:
        if self._network.factory is None:
            await self.server.start(self._network, self._network.address)
        transport = transport or RecordingTransport()
        transport.protocol = self._network.factory()
        transport.protocol.connection_made(transport)
        self.send(transport, [ClientConnection(CLIENT).opening(CLIENT_PROTOCOL, user, None)])
        return transport

    def send(self, transport: RecordingTransport, frames: Sequence[bytes]) -> list[Response]:
        """Sends the frames in one piece; returns the replies since the last call."""
        with self._switch:
            transport.protocol.data_received(b"".join(frames))
        written, transport.writes = transport.writes, []
        return ClientConnection(CLIENT).receive(b"".join(written))

    async def exchange(
        self, transport: RecordingTransport, frames: Sequence[bytes]
    ) -> list[Response]:
        """Works like `send`, but also waits for the calls that work in steps. If calls can pause,
        each is sent after the reply to the one before, because it could overtake that."""
        limits = self.state.namespace.limits
        if frames[1:] and min(limits.summary_step, limits.sizes.located_blocks_step) < 1000:
            return [reply for one in frames for reply in await self.exchange(transport, [one])]
        replies = self.send(transport, frames)
        if len(replies) < len(frames):
            with self._switch:
                await asyncio.sleep(0)
                while self.state.long_works:  # noqa: ASYNC110 - there is no event for this
                    await asyncio.sleep(0)
                for _ in range(3):  # A reply is written a few iterations after its call's end.
                    await asyncio.sleep(0)
            replies += self.send(transport, [])
        return replies

    def contents(self, call_ids: range) -> dict[str, object]:
        """All state, except which rows hold it. Waiting deletions are finished first."""
        list(self.state.free_waiting())
        state, ns, blocks = self.state, self.state.namespace, self.state.blocks.blocks
        assert all(blocks.row(blocks.block_id(row)) == row for row in blocks.rows())

        def parent_id(row: int) -> int:
            return 0 if ns.parents[row] == NO_ROW else ns.ids[ns.parents[row]]

        return {
            "inodes": list(inode_records.all_records(ns)),
            "shared": (ns.permissions, ns.layouts),
            "children": child_ids(ns),
            "usage": sorted((ns.ids[row], use) for row, use in used_below(ns).items()),
            "versions": {
                (ns.ids[row], parent_id(row), ns.names[row], snapshot_id): (
                    inode_records.record_of(ns, copy),
                    [ns.ids[child] for child in ns.children.rows.get(copy, ())],
                )
                for row, versions in ns.snapshots.versions.items()
                for snapshot_id, copy in versions
            },
            "counters": (ns.last_inode_id, ns.gen_stamp, ns.last_block_id, state.applied_txid),
            "striping": (ns.last_striped_block_id, ns.retained.ec_policies),
            "totals": (ns.inode_count, ns.blocks.total, blocks.complete_count, blocks.safe_count),
            "leases": list(ns.leases.open_files()),
            "blocks": {
                blocks.block(row): (
                    *(blocks.inode_id(row), blocks.replication(row), blocks.state(row)),
                    blocks.layout(row),
                    [storage.storage_id for storage in blocks.holders(row)],
                )
                for row in blocks.rows()
            },
            "reports": (
                state.blocks.edits.rules().first_id,
                state.blocks.reconciler.queued_messages.count,
            ),
            "retries": [self._remembered(call_id) for call_id in call_ids],
        }

    def _remembered(self, call_id: int) -> object:
        known = self.state.retry.find(CLIENT, call_id, self.clock.now_ms())
        if self.state.log is not None and known is not None and isinstance(known.answer, Created):
            return known._replace(answer=packed(known.answer.answer()))
        if known is not None and isinstance(known.answer, bytes):
            # The extension writes the fields of a reply in another order.
            return known._replace(answer=packed(unpacked(known.answer)))
        return known


def frame_of(method: str, parameter: bytes, call_id: int, **header: int) -> bytes:
    return ClientConnection(CLIENT).request(METHODS[method], parameter, call_id=call_id, **header)
