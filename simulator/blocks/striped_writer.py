"""Driver. A client that writes erasure-coded files, and records which bytes each group holds.

Such files have no flush, truncation or replication, so only a close promises anything to readers. A
recovery must keep the stripes that have reached all units, except the last.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from hdfsd.base.ids import BlockId
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_writer import FileWriter
from hdfsd.namenode.blocks.striped.messages import policy_proto
from hdfsd.namenode.calls.handler_context import block_of
from hdfsd.protocol.wire.messages import Message, erasure_coding
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.file_model import FileModel
from simulator.blocks.group_checks import GroupChecker
from simulator.blocks.workload import Workload, Writer

CELL_BYTES = 1_024
WRITE_BYTES_MAX = (40, 1_500, 3_000)


class StripedWriter(Writer):
    block_bytes = 3 * CELL_BYTES
    append_flag = pb.APPEND | pb.NEW_BLOCK

    def __init__(self, client: BlockClient, work: Workload, checker: GroupChecker) -> None:
        super().__init__(client, work)
        self._checker = checker
        self._file: FileModel | None = None
        self._last_group: BlockId | None = None
        self._recoverable: dict[FileModel, int] = {}
        """The length that the recovery of each file must keep."""

    def _prepare(self) -> None:
        super()._prepare()
        insist, name = self._client.insist, self._checker.layout.name
        policies = [policy_proto(self._checker.layout)]
        insist(
            "addErasureCodingPolicies",
            erasure_coding.AddErasureCodingPoliciesRequestProto(ecPolicies=policies),
        )
        insist(
            "enableErasureCodingPolicy",
            erasure_coding.EnableErasureCodingPolicyRequestProto(ecPolicyName=name),
        )
        insist(
            "setErasureCodingPolicy",
            erasure_coding.SetErasureCodingPolicyRequestProto(
                src=self._directory, ecPolicyName=name
            ),
        )

    def _changes(self) -> list[Callable[[FileModel], None]]:
        return [*(self._append,) * 3, self._change_snapshots, self.delete, self._delete_tree]

    def _writable(self, file: FileModel, status: Any, *, syncs_blocks: bool) -> WritableFile:
        self._file, self._last_group = file, None
        return replace(WritableFile.of(file.path, status), syncs_blocks=syncs_blocks)

    def _can_sync(self, file: FileModel) -> bool:
        return file.synced >= len(file.content)

    def _write_some(self, file: FileModel, writer: FileWriter, *, is_durable: bool) -> None:
        data = self._dice.token(1 + self._dice.below(self._dice.pick(WRITE_BYTES_MAX)))
        file.content += data
        writer.write(data)
        self._pause()

    def _namenode(self, method: str, request: Message) -> Any:
        """Passes the calls of a FileWriter on, and records its groups."""
        answer = self._client.namenode(method, request)
        if method == "addBlock":
            assert self._file is not None
            group, names = block_of(answer.block.b), [n.id.hostName for n in answer.block.locs]
            self._last_group = group.block_id
            self._checker.origins[group.block_id] = self._file, answer.block.offset
            self._client.note(f"{self._path} continues in {group} on {' '.join(names)}")
            if len(set(names)) < len(names):
                self._client.report("P5", f"{group} gets two units on one DataNode: {names}")
        return answer

    def _recover(self, file: FileModel, reason: object) -> None:
        if file is self._file and (group := self._last_group) is not None:
            _, offset = self._checker.origins[group]
            self._recoverable[file] = offset + self._checker.recoverable_bytes(group)
        self._last_group = None
        super()._recover(file, reason)

    def _closed(self, file: FileModel, length: int) -> None:
        wanted, damage = self._recoverable.pop(file, 0), file.damage
        if length < wanted and not (damage.may_shrink or damage.may_vanish or damage.is_lost):
            self._client.report("P11", f"a recovery kept {length} of {wanted} bytes of {file.path}")
        super()._closed(file, length)
