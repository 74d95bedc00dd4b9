"""Driver. Clients that write, change and read files, and record what they were promised.

Each writer has a directory of its own. When a write fails, or the writer gives a file up, it asks
for the recovery of the lease once and then only waits, as HBase and Flink do.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from hdfsd.base.errors import HdfsdError, RemoteFault
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_writer import FileWriter
from hdfsd.namenode.calls.handler_context import block_of
from hdfsd.protocol.wire.messages import Message, hdfs
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.file_model import Damage, FileModel
from simulator.drawn_sizes import some_choices
from simulator.workload import MODE

BLOCK_BYTES = 4_096
WRITE_BYTES_MAX = (40, 700, 3_000)
FILES_MAX = 4
"""The files that one writer keeps; with few of them, faults and operations meet more often."""


@dataclass(slots=True)
class Workload:
    """What all clients of a run share."""

    replications: tuple[int, ...]
    pause_s: float
    damage: dict[int, Damage]
    """The damage that faults have caused to each file, by inode id."""
    is_calm: bool = False
    """The only faults are announced restarts, so no pipeline may lose a DataNode."""
    always_replaces: bool = False
    """The only faults are orderly stops, so a writer that asks for another DataNode gets one."""
    deletes_open_files: bool = False
    """Whether writers sometimes delete a file that they give up, instead of having it recovered."""
    is_over: bool = False
    files: list[FileModel] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)
    sync_on_close: bool = False
    """Whether the DataNodes sync every block at its end."""
    on_first_flush: Callable[[], None] = lambda: None
    """A writer calls this when it has flushed the first bytes of a block after a synced one."""


def keep_reading(client: BlockClient, work: Workload) -> None:
    """Reads files, most often those that are open."""
    while not work.is_over:
        client.threads.sleep(2 * work.pause_s * client.dice.fraction())
        unclosed = [file for file in work.files if not file.is_closed]
        if files := unclosed if unclosed and client.dice.chance(0.7) else work.files:
            _, failure = client.read(client.dice.pick(files))
            work.counts["failed reads" if failure else "reads"] += 1


class Writer:
    """One client, which runs one operation at a time."""

    block_bytes = BLOCK_BYTES
    append_flag: int = pb.APPEND

    def __init__(self, client: BlockClient, work: Workload) -> None:
        self._client = client
        self._work = work
        self._dice = client.dice
        self._directory = f"/{client.name}"
        self._number = 0
        self.files: list[FileModel] = []
        self.snapshots: dict[str, list[FileModel]] = {}
        self._path = ""
        """The file that is being written."""
        self._pipeline_size = 0
        self._is_recovering = False

    def _prepare(self) -> None:
        client = self._client
        client.insist(
            "mkdirs", pb.MkdirsRequestProto(src=self._directory, masked=MODE, createParent=True)
        )
        client.insist("allowSnapshot", pb.AllowSnapshotRequestProto(snapshotRoot=self._directory))

    def run(self) -> None:
        self._prepare()
        changes = some_choices(self._changes(), self._dice.fork("kinds"))
        while not self._work.is_over:
            self.poll_recoveries()
            closed = [file for file in self.files if file.is_closed]
            if not closed or (len(self.files) < FILES_MAX and self._dice.chance(0.3)):
                if len(self.files) < 2 * FILES_MAX:
                    self._create()
            else:
                self._dice.pick(changes)(self._dice.pick(closed))
            self._work.counts["operations"] += 1
            self._pause()

    def _changes(self) -> list[Callable[[FileModel], None]]:
        """Returns the operations on a closed file, each as often as it should be chosen."""
        return [
            *(self._append, self._truncate) * 3,
            *(self._set_replication, self._change_snapshots) * 2,
            self.delete,
            self._delete_tree,
        ]

    def _pause(self) -> None:
        self._client.threads.sleep(2 * self._work.pause_s * self._dice.fraction())

    def _new_name(self) -> str:
        self._number += 1
        return f"n{self._number}"

    # --- writing ---

    def _create(self) -> None:
        request = pb.CreateRequestProto(
            src=f"{self._directory}/{self._new_name()}",
            masked=MODE,
            clientName=self._client.name,
            createFlag=pb.CREATE | pb.OVERWRITE,
            createParent=False,
            replication=self._dice.pick(self._work.replications),
            blockSize=self.block_bytes,
        )
        status = self._client.insist("create", request).fs
        file = FileModel(request.src, self._work.damage.setdefault(status.fileId, Damage()))
        self.files.append(file)
        self._work.files.append(file)
        self._write(file, status, None)

    def _append(self, file: FileModel) -> None:
        file.is_closed = False
        request = pb.AppendRequestProto(
            src=file.path, clientName=self._client.name, flag=self.append_flag
        )
        try:
            answer = self._client.namenode("append", request)
        except HdfsdError as error:
            self._recover(file, error)
        else:
            self._write(file, answer.stat, answer.block if answer.HasField("block") else None)

    def _write(self, file: FileModel, status: Any, last: Any) -> None:
        """Writes for a while; then it closes the file, or has it recovered."""
        syncs_blocks = self._dice.chance(0.4)
        writable = self._writable(file, status, syncs_blocks=syncs_blocks)
        writer = FileWriter(self._namenode, self._client.datanodes(), writable)
        self._path, self._pipeline_size, self._is_recovering = file.path, 0, False
        is_durable = self._work.sync_on_close or (syncs_blocks and self._can_sync(file))
        try:
            if last is not None:
                writer.continue_after(last, new_block=False)
            for _ in range(1 + self._dice.below(self._dice.pick((3, 12)))):
                self._write_some(file, writer, is_durable=is_durable)
            if self._work.is_calm or self._dice.chance(0.65):
                writer.complete()
                file.synced = len(file.content) if is_durable else file.synced
                self._closed(file, len(file.content))
                return
            if self._work.deletes_open_files and self._dice.chance(0.5):
                self._work.counts["deleted open files"] += 1
                if self._dice.chance(0.3):
                    writer.update_length()
                if self._dice.chance(0.7):  # A snapshot then holds bytes of the open block.
                    self._change_snapshots(file)
                self.delete(file)
                writer.disconnect()
                return
            self._recover(file, "the writer gives up")
            # Nobody has asked to recover a lost file, so it must not get new synced bytes.
            for _ in range(0 if self._is_beyond_recovery(file) else self._dice.below(3)):
                self._write_in_vain(file, writer)
        except HdfsdError as error:
            if self._work.is_calm and self._pipeline_size:
                self._client.report(
                    "P13", f"a restart has ended the writer of {file.path}: {error}"
                )
            if not self._is_recovering:
                self._recover(file, error)
        if self._dice.chance(0.7):  # Otherwise the DataNodes still have its connection.
            writer.disconnect()

    def _writable(self, file: FileModel, status: Any, *, syncs_blocks: bool) -> WritableFile:
        replication = status.block_replication
        return WritableFile(
            file.path, status.fileId, BLOCK_BYTES, replication, syncs_blocks=syncs_blocks
        )

    def _can_sync(self, file: FileModel) -> bool:
        # Blocks that were closed without a sync may still be lost, and with them all later bytes.
        return file.synced >= len(file.content) - len(file.content) % BLOCK_BYTES

    def _write_some(self, file: FileModel, writer: FileWriter, *, is_durable: bool) -> None:
        data = self._dice.token(1 + self._dice.below(self._dice.pick(WRITE_BYTES_MAX)))
        file.content += data
        writer.write(data)
        if self._dice.chance(0.75):
            sync, length = self._dice.chance(0.4), len(file.content)
            writer.flush(sync=sync)
            if self._work.sync_on_close and file.flushed <= length - length % BLOCK_BYTES:
                # Java's client does this at the first flush of a block. Without the setting, a
                # power failure may then leave the file open (docs/users/open-files.md).
                writer.update_length()
                if file.synced and length > BLOCK_BYTES and not sync:
                    self._work.on_first_flush()
            file.flushed = length
            in_last_block = file.synced >= length - length % BLOCK_BYTES and length % BLOCK_BYTES
            if sync and (is_durable or in_last_block):
                file.synced = length
            self._client.note(
                f"{file.path} has {file.flushed} flushed and {file.synced} synced bytes"
            )
        self._pause()

    def _write_in_vain(self, file: FileModel, writer: FileWriter) -> None:
        """Writes although the lease is being recovered. What is acknowledged still counts."""
        if file.flushed % BLOCK_BYTES:
            self._write_some(file, writer, is_durable=False)

    def _namenode(self, method: str, request: Message) -> Any:
        """Passes the calls of a FileWriter on, and follows the size of its pipeline."""
        is_like_hadoops = self._work.is_calm or self._work.always_replaces
        if is_like_hadoops and isinstance(request, pb.GetAdditionalDatanodeRequestProto):
            # Only hdfsd's client adds its own pipeline to these, so that it need not wait.
            del request.excludes[-len(request.existings) :]
        answer = self._client.namenode(method, request)
        if isinstance(request, pb.UpdatePipelineRequestProto):
            if self._work.is_calm and len(request.newNodes) < self._pipeline_size:
                self._client.report("P13", "a pipeline has lost a DataNode in an announced restart")
            self._note_pipeline(request.newBlock, request.newNodes)
        elif isinstance(request, pb.GetAdditionalDatanodeRequestProto):
            if self._work.always_replaces and len(answer.block.locs) == len(request.existings):
                self._client.report("P13", "Hadoop's client would give up: it gets no DataNode")
        elif method == "addBlock":
            self._note_pipeline(answer.block.b, [node.id for node in answer.block.locs])
        elif method == "abandonBlock":
            self._pipeline_size = 0
        return answer

    def _note_pipeline(
        self, block: hdfs.ExtendedBlockProto, nodes: Sequence[hdfs.DatanodeIDProto]
    ) -> None:
        self._pipeline_size = len(nodes)
        names = " ".join(node.hostName for node in nodes)
        self._client.note(f"{self._path} continues in {block_of(block)} on {names}")

    # --- recoveries ---

    def _recover(self, file: FileModel, reason: object) -> None:
        self._client.note(f"{self._client.name} has {file.path} recovered: {reason}")
        self._is_recovering = True
        self._work.counts["recoveries"] += 1
        request = pb.RecoverLeaseRequestProto(src=file.path, clientName=f"{self._client.name}-2")
        while not self._is_beyond_recovery(file):
            with suppress(RemoteFault):
                self._client.namenode("recoverLease", request)
                return
            self._pause()

    def _is_beyond_recovery(self, file: FileModel) -> bool:
        """Returns whether a lost file may stay open. No recovery makes up for a block that was
        finished without a sync, and is now shorter than the NameNode knows it to be."""
        damage = file.damage
        is_unsynced = damage.has_torn_finished_block and not self._work.sync_on_close
        return damage.is_lost and (damage.is_hurt or is_unsynced or not file.required)

    def poll_recoveries(self) -> list[FileModel]:
        """Accepts the files that were closed meanwhile, and returns those that are still open."""
        for file in self.files:
            request = pb.IsFileClosedRequestProto(src=file.path)
            if not file.is_closed and self._client.insist("isFileClosed", request).result:
                status = self._client.insist(
                    "getFileInfo", pb.GetFileInfoRequestProto(src=file.path)
                )
                self._closed(file, status.fs.length)
        return [file for file in self.files if not file.is_closed]

    def _closed(self, file: FileModel, length: int) -> None:
        self._client.note(f"{file.path} is closed with {length} bytes")
        if fault := file.close_at(length):
            self._client.report("P11", fault)
        elif self._work.sync_on_close:
            file.synced = length

    # --- changes of closed files ---

    def _truncate(self, file: FileModel) -> None:
        length = self._dice.below(len(file.content) + 1)
        file.is_closed = False
        file.allow_cut(length)
        self._client.note(f"{self._client.name} truncates {file.path} to {length}")
        request = pb.TruncateRequestProto(
            src=file.path, newLength=length, clientName=self._client.name
        )
        try:
            self._client.namenode("truncate", request)
        except HdfsdError as error:
            self._recover(file, error)
        else:
            file.truncating_to = length

    def _set_replication(self, file: FileModel) -> None:
        replication = self._dice.pick(self._work.replications)
        request = pb.SetReplicationRequestProto(src=file.path, replication=replication)
        self._client.insist("setReplication", request)

    def delete(self, file: FileModel) -> None:
        self._forget([file])
        self.files.remove(file)
        self._client.insist("delete", pb.DeleteRequestProto(src=file.path, recursive=False))

    def _delete_tree(self, first: FileModel) -> None:
        """Moves closed files into nested directories, and deletes all of them with one call."""
        files = [
            one for one in self.files if one is first or (one.is_closed and self._dice.chance(0.7))
        ]
        self._forget(files)
        directory = top = f"{self._directory}/{self._new_name()}"
        for file in files:
            self.files.remove(file)
            self._client.insist(
                "mkdirs", pb.MkdirsRequestProto(src=directory, masked=MODE, createParent=True)
            )
            self._client.insist("rename", pb.RenameRequestProto(src=file.path, dst=directory))
            directory += "/d" * self._dice.below(2)
        self._client.insist("delete", pb.DeleteRequestProto(src=top, recursive=True))

    def _change_snapshots(self, _: FileModel) -> None:
        if self.snapshots and (len(self.snapshots) > 1 or self._dice.chance(0.5)):
            self.delete_snapshot(self._dice.pick(list(self.snapshots)))
            return
        name = self._new_name()
        request = pb.CreateSnapshotRequestProto(snapshotRoot=self._directory, snapshotName=name)
        self._client.insist("createSnapshot", request)
        inside = f"{self._directory}/.snapshot/{name}"
        self.snapshots[name] = [
            file.snapshot(file.path.replace(self._directory, inside)) for file in self.files
        ]
        self._work.files += self.snapshots[name]

    def delete_snapshot(self, name: str) -> None:
        self._forget(self.snapshots.pop(name))
        request = pb.DeleteSnapshotRequestProto(snapshotRoot=self._directory, snapshotName=name)
        self._client.insist("deleteSnapshot", request)

    def _forget(self, files: list[FileModel]) -> None:
        for file in files:
            file.is_deleted = True
            self._work.files.remove(file)

    # --- the end of a run ---

    def remove_lost_files(self) -> None:
        """Deletes the files that faults have destroyed, as an administrator would. Their synced
        bytes must have survived, unless more than the power has failed."""
        for name, files in list(self.snapshots.items()):
            if any(file.damage.is_lost for file in files):
                self.delete_snapshot(name)
        for file in [file for file in self.files if file.damage.is_lost]:
            while file.is_closed or not self._is_beyond_recovery(file):
                if self._client.read(file)[0] >= file.required or file.damage.is_hurt:
                    break
                self._pause()
            self._work.counts["lost files"] += 1
            self.delete(file)
