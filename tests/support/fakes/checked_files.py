"""Driver. Files on simulated DataNodes, and the report of fsck about them."""

from __future__ import annotations

from typing import Any

from hdfsd.base.ids import Block
from hdfsd.namenode.fsck.options import FsckOptions
from hdfsd.namenode.fsck.report import Report
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.messages import acl, client_namenode, hdfs
from tests.support.fakes.small_namenode import INFO, HandlerRig, block_of, extended

c = client_namenode
SUPERUSER = Principal("hdfs", is_superuser=True)
STARTED = 1_700_000_000_000


class CheckedFiles:
    """A NameNode with DataNodes; every file has blocks of at most 100 bytes."""

    def __init__(self, *nodes: str, **keys: str) -> None:
        self.rig = HandlerRig(**keys)
        self.rig.add_nodes(*nodes)
        self.blocks = self.rig.state.blocks
        self._calls = 0

    def ask(self, handler: str, request: Any) -> Any:
        """Makes a call as the superuser."""
        self._calls += 1
        return self.rig.ask(handler, request, call_id=self._calls)

    def mkdirs(self, path: str, mode: int = 0o755) -> None:
        permission = acl.FsPermissionProto(perm=mode)
        self.ask("mkdirs", c.MkdirsRequestProto(src=path, masked=permission, createParent=True))

    def add(
        self,
        path: str,
        *lengths: int,
        on: tuple[str, ...] = ("a", "b"),
        close: bool = True,
        layout: Layout | None = None,
    ) -> list[Block]:
        """A file whose blocks should have two replicas and are `on` these nodes. One that stays
        open has no replicas of its last block. With the `layout` of an enabled policy, the nodes
        have the units in the order of their indices."""
        self.ask(
            "create",
            c.CreateRequestProto(
                src=path,
                masked=acl.FsPermissionProto(perm=0o644),
                clientName="c1",
                createFlag=1,
                createParent=True,
                replication=2,
                blockSize=100 if layout is None else layout.cell_bytes,
                ecPolicyName=layout and layout.name,
            ),
        )
        blocks: list[Block] = []
        for index, length in enumerate(lengths):
            request = c.AddBlockRequestProto(src=path, clientName="c1")
            if blocks:
                request.previous.CopyFrom(extended(blocks[-1]))
            blocks.append(block_of(self.ask("add_block", request).block, length))
            if not close and index == len(lengths) - 1:
                break
            if layout is None:
                self.rig.received(blocks[-1], *on)
            else:
                for unit in layout.stored_indices(length):
                    self.rig.received(layout.unit(blocks[-1], unit), on[unit])
        if close:
            complete = c.CompleteRequestProto(src=path, clientName="c1")
            if blocks:
                complete.last.CopyFrom(extended(blocks[-1]))
            assert self.ask("complete", complete).result
        return blocks

    def lose(self, block: Block, *nodes: str) -> None:
        """Removes replicas, as if these nodes had reported that they are gone."""
        row = self.blocks.blocks.row(block.block_id)
        for part in self.blocks.blocks.parts(row):
            for storage in self.blocks.blocks.holders(part):
                if storage.node.host in nodes:
                    self.blocks.blocks.remove_replica(part, storage)
        self.blocks.redundancy.evaluate(row)

    def corrupt(self, block: Block, *nodes: str) -> None:
        """Reports replicas as corrupt."""
        found = [self.blocks.datanodes.get(f"uuid-{name}") for name in nodes]
        locations = [
            hdfs.DatanodeInfoProto(
                id=hdfs.DatanodeIDProto(
                    ipAddr=node.ip,
                    hostName=node.host,
                    datanodeUuid=node.uuid,
                    xferPort=1,
                    infoPort=1,
                    ipcPort=1,
                )
            )
            for node in found
            if node is not None
        ]
        bad = hdfs.LocatedBlockProto(b=extended(block), locs=locations, offset=0, corrupt=True)
        self.blocks.reports.report_bad_blocks([bad])

    def snapshot(self, directory: str, name: str) -> None:
        self.ask("allow_snapshot", c.AllowSnapshotRequestProto(snapshotRoot=directory))
        request = c.CreateSnapshotRequestProto(snapshotRoot=directory, snapshotName=name)
        self.ask("create_snapshot", request)

    def delete(self, path: str) -> None:
        self.ask("delete", c.DeleteRequestProto(src=path, recursive=True))

    def report(self, **options: Any) -> Report:
        state = self.rig.state
        now_ms = self.rig.clock.now_ms()
        return Report(state.namespace, state.blocks, INFO, FsckOptions(**options), now_ms)

    def fsck(self, who: Principal = SUPERUSER, **options: Any) -> str:
        """The text of a report, without its first line and the time that it took."""
        report = self.report(**options)
        text = ""
        for _ in report.body(who, ""):
            text += report.take_text()
        return text + report.take_text() + report.end(STARTED, 5, repairs_failed=False)
