"""Adapter. The replicas that are being written, each with one writer and open files.

Transfer threads call this module, and datanode.replicas.replica has the rules for a replica's
states. An operation that takes over a replica first interrupts its writer and waits until that has
ended. Methods raise RemoteFault if a rule forbids the operation, OSError if the disk fails, and
CorruptData if the files are damaged.

A replica that is synced at its end counts as finalized only when its data, its checksums and its
names are durable, so that no report can cause the deletion of another copy before that (P5).
"""

from __future__ import annotations

import contextlib
import errno
import functools
import logging
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.replicas.hang_rules import WriteRole
from hdfsd.datanode.replicas.replica import (
    Replica,
    ReplicaEvent,
    check_append,
    check_recover_append,
    check_recover_close,
    check_recover_rbw,
    is_abandoned,
    is_left_behind,
    outranks,
    refuse_create,
    refuse_temporary,
)
from hdfsd.datanode.replicas.space import RAM_DISK, Reservation
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from hdfsd.datanode.volumes.volume_list import VolumeList
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)


class Restarting(HdfsdError):
    """No replica is opened any more, because the DataNode is about to restart."""


class Writer:
    """A handle on the thread that writes a replica, to interrupt it and to wait for its end."""

    def __init__(
        self,
        interrupt: Callable[[], None],
        *,
        stop_ms: int = 60_000,
        announce_restart: Callable[[], None] | None = None,
        role: Callable[[], WriteRole] = lambda: WriteRole.NEEDED,
    ) -> None:
        """Creates a writer. `announce_restart` asks the client to wait until this DataNode has
        restarted; it is None if no client is waiting for acknowledgements."""
        self.announce_restart = announce_restart
        self.role = role
        self.volume: Volume | None = None
        """The volume that the writer uses or waits for."""
        self.stop_ms = stop_ms
        """How long `stop` waits (dfs.datanode.xceiver.stop.timeout.millis)."""
        self._interrupt = interrupt
        self._has_ended = False
        self._running = threading.Lock()
        """A lock that is held until the writer's end. An event would cost far more to create."""
        self._running.acquire()

    def interrupt(self) -> None:
        """Aborts the transfer; does not wait."""
        self._interrupt()

    def stop(self) -> bool:
        """Interrupts the writer and waits; returns False if it is still running after `stop_ms`."""
        self._interrupt()
        return self.wait(self.stop_ms / 1000)

    def wait(self, timeout_s: float) -> bool:
        """Waits for the writer's end; returns False if it is still running."""
        if self._running.acquire(timeout=max(0, timeout_s)):
            self._running.release()
        return self._has_ended

    def ended(self) -> None:
        """Signals that the writer has closed the replica."""
        if not self._has_ended:
            self._has_ended = True
            self._running.release()


@dataclass(slots=True)
class OpenReplica:
    """A replica being written, its files and its writer. `last_crc` is the checksum of an
    incomplete last chunk, as it is in the meta file: readers get it together with the length."""

    replica: Replica
    files: ReplicaFiles
    writer: Writer
    reservation: Reservation
    last_crc: bytes = b""
    has_earlier_data: bool = False
    """Whether the replica is a copy or was reopened. Its data may already have been durable, so the
    DataNode syncs it when it is finalized, even if the writer does not ask for that."""
    has_durable_names: bool = False
    beside: Replica | None = None
    """The valid replica that stays in the map while this copy of the same block arrives."""
    lengths: Callable[[], tuple[int, int, bytes]] | None = None
    """The argument of `follow`, while the extension writes the replica."""


class OpenReplicas:
    """The open replicas of all volumes. The lock of the `ReplicaMap` protects them."""

    def __init__(
        self,
        replicas: ReplicaMap,
        volumes: VolumeList,
        listener: ReplicaListener,
        *,
        sync_on_close: bool = False,
        reserve_memory: Callable[[Reservation], Volume | None] = lambda reservation: None,
        make_room: Callable[[BlockId], None] = lambda block_id: None,
    ) -> None:
        """Starts without open replicas. With `sync_on_close`, every finished replica is made
        durable, whether or not its writer requested that. `reserve_memory` returns a RAM_DISK
        volume with the space reserved, or None. `make_room` deletes a block's old replica at once
        if its deletion is waiting."""
        self._make_room = make_room
        self._reserve_memory = reserve_memory
        self._replicas = replicas
        self._lock = replicas.lock
        self._volumes = volumes
        self._listener = listener
        self._sync_on_close = sync_on_close
        self._expects_sync = sync_on_close
        """Whether the previous replica was synced at its end. Some clients sync every block, but
        say so only in its last packet. If the previous one was synced, writeback starts early for
        the next, which shortens its sync; other clients are spared that disk load."""
        self._open: dict[BlockId, OpenReplica] = {}
        self._waiting: dict[BlockId, tuple[Replica, Replica]] = {}
        """Complete copies that are not installed yet, each with this DataNode's own replica of the
        block. That replica has a newer stamp, but no pipeline can continue it. The copy replaces it
        when the writer's next request proves that the stamp was never used (`is_abandoned`)."""
        self._is_restarting = False

    def refuse_new_writers(self) -> None:
        """Makes every later attempt to open a replica raise Restarting."""
        with self._lock:
            self._is_restarting = True
            self._replicas.settle_all()

    def writers(self) -> list[Writer]:
        """Returns the writers of all replicas."""
        with self._lock:
            return [one.writer for one in self._open.values()]

    def must_leave(self, writer: Writer) -> bool:
        """Returns whether a write should continue without this DataNode, whose disk hangs (R8)."""
        if writer.volume is None or not writer.volume.calls.hung_s():
            return False
        return writer.volume.calls.state.ends_write(
            writer.role(), time.monotonic(), has_sound_volume=self._volumes.has_sound_disk()
        )

    # -- called with the lock of the replicas held

    def get(self, block_id: BlockId) -> OpenReplica | None:
        self._replicas.settle(block_id)
        return self._open.get(block_id)

    def writers_on(self, storage_id: str) -> list[Writer]:
        """Returns the writers of the replicas on a volume."""
        return [one.writer for one in self._open.values() if one.replica.storage_id == storage_id]

    # -- opening

    def approach(self, block_id: BlockId, writer: Writer) -> None:
        """Notes that a writer needs the block's present replica, if any. Raises DiskHangs."""
        with self._lock:
            volume = self._replicas.volume_needed_for(block_id)
        if volume is not None:
            self._use(volume, writer)

    def _use(self, volume: Volume, writer: Writer) -> None:
        writer.volume = volume
        if self.must_leave(writer):
            raise volume.calls.refusal()

    def stop_writer(
        self,
        block_id: BlockId,
        new_stamp: GenStamp | None = None,
        *,
        only_if: Callable[[], bool] = lambda: True,
    ) -> None:
        """Waits until the writer of a replica has ended, if there is one. Raises IOFault.

        A writer whose stamp is above `new_stamp` continues. The network may deliver a request of an
        abandoned pipeline after its successor has started, and that request will be refused.
        `only_if` is asked under the lock, so its answer concerns the writer that was found.
        """
        with self._lock:
            if (opened := self.get(block_id)) is None or not only_if():
                return
        if new_stamp is not None and opened.replica.gen_stamp > new_stamp:
            return
        if not opened.writer.stop():
            raise IOFault(
                f"the writer of blk_{block_id} did not stop in {opened.writer.stop_ms} ms "
                "(dfs.datanode.xceiver.stop.timeout.millis)"
            )

    def create_rbw(
        self,
        block: Block,
        checksum: ChunkChecksum,
        writer: Writer,
        *,
        storage_type: str,
        prefers_memory: bool = False,
    ) -> OpenReplica:
        """Creates a replica for a client's write (state RBW, "replica being written").
        `block.num_bytes` is the space to reserve. A replica that prefers memory goes to a disk if
        memory is full."""

        def choose(reservation: Reservation) -> Volume:
            if prefers_memory or storage_type == RAM_DISK:
                if (memory := self._reserve_memory(reservation)) is not None:
                    self._replicas.activity.add(RamDiskBlocksWrite=1)
                    return memory
                self._replicas.activity.add(RamDiskBlocksWriteFallback=1)
            return self._choose_persistent(writer, storage_type, "", reservation)

        opened = self._create(block, checksum, writer, ReplicaState.RBW, choose, refuse_create)
        self._notify(opened.replica, BlockStatus.RECEIVING)
        return opened

    def leave_trace(self, opened: OpenReplica) -> None:
        """Syncs a new replica's directory if `sync_on_close` is set. An error closes the replica.

        After a flush, the NameNode waits for a replica of the block before it closes the file. If
        a power failure left none, the earlier, synced blocks could not be read either. One empty
        replica is enough, so only the first DataNode calls this. Block groups are never flushed.
        """
        if self._sync_on_close and opened.replica.block_id >= 0:
            self._with_durable_stamp(opened)

    def create_temporary(
        self,
        block: Block,
        checksum: ChunkChecksum,
        writer: Writer,
        *,
        storage_type: str,
        transfer: bool,
        storage_id: str = "",
    ) -> OpenReplica:
        """Creates a replica for a copy from another DataNode, never in memory."""
        choose = functools.partial(self._choose_persistent, writer, storage_type, storage_id)
        refuse = functools.partial(refuse_temporary, transfer=transfer)
        opened = self._create(block, checksum, writer, ReplicaState.TEMPORARY, choose, refuse)
        opened.has_earlier_data = opened.files.expects_sync = True
        return opened

    def _choose_persistent(
        self, writer: Writer, kind: str, storage_id: str, reservation: Reservation
    ) -> Volume:
        kind = "" if kind == RAM_DISK else kind
        on_asked = functools.partial(self._use, writer=writer)
        return self._volumes.choose(kind, reservation, storage_id, on_asked=on_asked)

    def _create(
        self,
        block: Block,
        checksum: ChunkChecksum,
        writer: Writer,
        state: ReplicaState,
        choose: Callable[[Reservation], Volume],
        refuse: Callable[[Replica, Block], None],
    ) -> OpenReplica:
        """Creates and opens a replica. `refuse` raises an error unless the new replica may replace
        an existing one."""
        self._make_room(block.block_id)
        if (existing := self._replicas.find(block.block_id)) is not None:
            refuse(existing, block)
            self.stop_writer(block.block_id, block.gen_stamp)
            if is_left_behind(existing, block):
                with self._lock:
                    self._replicas.get_verified(block.block_id)
        reservation = self._volumes.reservation(block)
        volume = choose(reservation)
        replica = Replica(block.block_id, block.gen_stamp, state, 0, 0, volume.storage_id)
        with _Opening(volume, reservation) as opening, self._lock:
            existing = self._replicas.get(block.block_id)
            self._check_running()
            if volume.failed:
                raise OSError(errno.EIO, "the volume has failed", volume.path)
            if existing is not None:
                refuse(existing, block)
                if block.block_id in self._open:
                    raise IOFault(f"another writer has opened {existing.describe()}")
                if not is_left_behind(existing, block):
                    self._replicas.remove(existing)
                    existing = None
            self._remove_waiting(block.block_id)
            with self._replicas.at_disk(block.block_id, volume):
                self._use(volume, writer)
                files = opening.files = volume.create_files(replica, checksum)
            return self._add(replica, files, writer, reservation, existing)

    def append(
        self, block: Block, new_stamp: GenStamp, expected: int, writer: Writer
    ) -> OpenReplica:
        """Opens a finalized replica for writing."""
        with self._lock:
            old = self._replicas.require(block)
            new = check_append(old, block, new_stamp, expected)
            opened = self._reopen(block, old, new, writer)
        return self._with_durable_stamp(opened)

    def recover_append(
        self, block: Block, new_stamp: GenStamp, expected: int, writer: Writer
    ) -> OpenReplica:
        """Opens a replica for an append whose first attempt failed."""
        self._take_over(block, new_stamp)
        with self._lock:
            old = self._replicas.require(block)
            new = check_recover_append(old, block, new_stamp, expected)
            opened = self._reopen(block, old, new, writer)
        return self._with_durable_stamp(opened)

    def recover_rbw(
        self, block: Block, new_stamp: GenStamp, writer: Writer, *, bytes_min: int, bytes_max: int
    ) -> OpenReplica:
        """Takes over a replica for a rebuilt pipeline, truncated to its acknowledged bytes."""
        self._take_over(block, new_stamp)
        with self._lock:
            old = self._replicas.require(block)
            new = check_recover_rbw(old, block, new_stamp, bytes_min=bytes_min, bytes_max=bytes_max)
            opened = self._reopen(block, old, new, writer)
        return self._with_durable_stamp(opened)

    def recover_close(self, block: Block, new_stamp: GenStamp, expected: int) -> Replica:
        """Finalizes a replica with a new stamp after the last acknowledgement was lost."""
        self._take_over(block, new_stamp)
        with self._lock:
            old = self._replicas.require(block)
            new = check_recover_close(old, block, new_stamp, expected)
            self._check_usable(old)
            volume = self._replicas.volume_of(old)
            with self._replicas.marking_damage(old), self._replicas.at_disk(old.block_id, volume):
                volume.sync(old)
            self._move(old, new, sync=True)
        self._notify(new, BlockStatus.RECEIVED)
        return new

    def _take_over(self, block: Block, new_stamp: GenStamp) -> None:
        """Stops a replica's writer for a rebuilt pipeline. If a copy in `_waiting` may now replace
        the replica, it is installed under the replica's stamp, and so overwrites the replica's
        files."""
        self.stop_writer(block.block_id, new_stamp)
        with self._lock:
            current = self._replicas.get(block.block_id)
            if block.block_id not in self._waiting:
                return
            copy, old = self._waiting[block.block_id]
            fits = current is old and copy.gen_stamp == block.gen_stamp
            if not (fits and is_abandoned(old.gen_stamp, block, new_stamp)):
                return
            self._check_running()
            new = replace(
                copy.completed(ReplicaEvent.CONVERT, copy.on_disk), gen_stamp=old.gen_stamp
            )
            self._move(copy, new, sync=True, data_first=new.on_disk > old.on_disk)
            del self._waiting[block.block_id]
            self._replicas.remove_copy(old)

    def drop_waiting(self, block_id: BlockId) -> None:
        """Deletes the waiting copy of a block whose replica is recovered or deleted, if any."""
        with self._lock:
            self._replicas.settle(block_id)
            waiting = self._waiting.get(block_id)
            if waiting is not None and not self._replicas.volume_of(waiting[0]).calls.hung_s():
                self._remove_waiting(block_id)

    def _remove_waiting(self, block_id: BlockId) -> None:
        """Deletes a waiting copy, if there is one. The caller holds the lock."""
        if (waiting := self._waiting.pop(block_id, None)) is not None:
            self._replicas.remove_copy(waiting[0])

    def _check_running(self) -> None:
        if self._is_restarting:
            raise Restarting("this DataNode is restarting")

    def _check_usable(self, old: Replica) -> None:
        self._check_running()
        if old.block_id in self._open:
            raise IOFault(f"another writer has opened {old.describe()}")
        if old.corrupt:
            raise IOFault(f"{old.describe()} is corrupt: {old.corrupt}")

    def _with_durable_stamp(self, opened: OpenReplica) -> OpenReplica:
        """Syncs the directory of a reopened replica, whose meta file has the new generation stamp
        in its name. If a power failure undid that renaming, the whole replica would count as
        outdated."""
        try:
            self._sync_names(opened)
        except OSError:
            self.close(opened)
            raise
        return opened

    def _reopen(self, block: Block, old: Replica, new: Replica, writer: Writer) -> OpenReplica:
        self._check_usable(old)
        volume = self._replicas.volume_of(old)
        reservation = self._volumes.reservation(block, new.on_disk)
        with _Opening(volume, reservation) as opening, self._replicas.marking_damage(old):
            with self._replicas.at_disk(block.block_id, volume):
                if old.state is ReplicaState.FINALIZED:
                    self._volumes.reserve(volume, old, reservation)
                volume.reservations.add(reservation)
                # A failure before the move leaves the replica as it was.
                files = opening.files = volume.open_files(old, writable=True)
                last_crc = _truncate(files, old, new)
                volume.move(old, new)
            files.path = volume.paths_of(new)[0]
            opened = self._add(new, files, writer, reservation)
        opened.last_crc, opened.has_earlier_data = last_crc, True
        files.kept_bytes = new.on_disk
        # The notification also replaces any queued report of this replica with the old stamp.
        self._notify(new, BlockStatus.RECEIVING)
        return opened

    def _add(
        self,
        replica: Replica,
        files: ReplicaFiles,
        writer: Writer,
        reservation: Reservation,
        beside: Replica | None = None,
    ) -> OpenReplica:
        files.expects_sync = self._expects_sync
        opened = OpenReplica(replica, files, writer, reservation, beside=beside)
        if beside is None:
            self._replicas.set(replica)
        self._open[replica.block_id] = opened
        return opened

    # -- writing

    def advance(self, opened: OpenReplica, on_disk: int, last_crc: bytes) -> None:
        """Records that `on_disk` bytes are in the files now, with their checksums."""
        with self._lock:
            self._check_owner(opened)
            opened.last_crc = last_crc
            self._update(opened, opened.replica.with_lengths(on_disk, opened.replica.acked))

    def acknowledge(self, opened: OpenReplica, acked: int) -> None:
        """Records that this node and every node downstream have `acked` bytes."""
        with self._lock:
            self._check_owner(opened)
            if acked > opened.replica.acked:
                self._update(opened, opened.replica.with_lengths(opened.replica.on_disk, acked))

    @contextlib.contextmanager
    def following(
        self, opened: OpenReplica, lengths: Callable[[], tuple[int, int, bytes]]
    ) -> Iterator[None]:
        """Follows a replica in this context. Raises IOFault at its end if the volume has failed."""
        self.follow(opened, lengths)
        try:
            yield
        finally:
            self.unfollow(opened)

    def follow(self, opened: OpenReplica, lengths: Callable[[], tuple[int, int, bytes]]) -> None:
        """Tracks a replica that the native extension writes, which can't take the lock to call
        `advance` and `acknowledge`. `lengths` returns the bytes on disk, the acknowledged bytes and
        `last_crc`. It is called whenever the replica is looked up, so readers see all acknowledged
        bytes, until `unfollow` or `finalize`."""

        def update() -> None:
            on_disk, acked, last_crc = lengths()
            old = opened.replica
            has_grown = (on_disk, acked) != (old.on_disk, old.acked)
            if has_grown and not self._replicas.volume_of(old).failed:
                opened.files.is_durable = False
                opened.last_crc = last_crc
                self._update(opened, old.with_lengths(on_disk, acked))

        with self._lock:
            self._check_owner(opened)
            self._replicas.growing[opened.replica.block_id], opened.lengths = update, lengths

    def unfollow(self, opened: OpenReplica) -> None:
        if opened.lengths is not None:
            with self._lock:
                opened.lengths = None
                self._replicas.growing.pop(opened.replica.block_id)()
                self._check_owner(opened)

    def sync(self, opened: OpenReplica) -> None:
        """Makes everything durable that was written so far, with the names of the files."""
        opened.files.sync()
        self._sync_names(opened)

    def _sync_names(self, opened: OpenReplica) -> None:
        if not opened.has_durable_names:
            self._replicas.volume_of(opened.replica).sync_names(opened.replica)
            opened.has_durable_names = True

    def _update(self, opened: OpenReplica, replica: Replica) -> None:
        old, opened.replica = opened.replica, replica
        opened.reservation.written = replica.on_disk
        if opened.beside is None:
            self._replicas.grow(old, replica)

    # -- closing

    def syncs_at_end(self, opened: OpenReplica) -> bool:
        """Returns whether `finalize` waits for the disk."""
        return self._sync_on_close or opened.files.was_synced or opened.has_earlier_data

    def finalize(self, opened: OpenReplica, delete_hint: str = "") -> Replica:
        """Finalizes a complete replica and notifies the listener."""
        if kept := self._keep_beside(opened):
            return kept
        self._expects_sync = opened.files.was_synced or self._sync_on_close
        new = self._end(opened, ReplicaEvent.FINALIZE, sync=self.syncs_at_end(opened))
        if self._replicas.volume_of(new).is_transient:
            self._replicas.activity.add(RamDiskBytesWrite=new.on_disk)
        self._notify(new, BlockStatus.RECEIVED, delete_hint)
        return new

    def convert_to_rbw(self, opened: OpenReplica) -> Replica:
        """Turns a complete copy into a replica being written (RBW), so that a client whose pipeline
        lost a node can continue to write it."""
        return self._keep_beside(opened) or self._end(opened, ReplicaEvent.CONVERT, sync=True)

    def _keep_beside(self, copy: OpenReplica) -> Replica | None:
        """Returns this DataNode's own replica if a complete copy must not replace it now, and
        otherwise None. If the replica stays, the copy either goes into `_waiting`, or is needless
        and will be deleted by `close`."""
        beside = copy.beside
        if beside is None or outranks(beside, copy.replica.block):
            return beside
        if beside.gen_stamp == copy.replica.gen_stamp:
            return None
        copy.files.sync()
        self.unfollow(copy)
        with self._lock:
            self._replicas.require_unchanged(beside)
            self._check_owner(copy)
            self._release(copy)
            self._waiting[beside.block_id] = copy.replica, beside
        return beside

    def _end(self, opened: OpenReplica, event: ReplicaEvent, *, sync: bool) -> Replica:
        if sync and (opened.lengths or not opened.files.is_durable):
            opened.files.sync()
        with self._lock:
            self._replicas.settle(opened.replica.block_id)
            self._check_owner(opened)
            old, beside, extends = opened.replica, opened.beside, False
            new = old.completed(event, opened.lengths()[0] if opened.lengths else old.on_disk)
            if beside is not None:
                self._replicas.require_unchanged(beside)
                extends = new.state is ReplicaState.RBW and new.on_disk > beside.on_disk
            self._move(old, new, sync=sync, data_first=extends)
            opened.replica = new
            self._release(opened)
        opened.files.close()
        if beside is not None:  # Its files may go only now that the copy survives a crash.
            with self._lock:
                self._replicas.remove_copy(beside)
        return new

    def _move(self, old: Replica, new: Replica, *, sync: bool, data_first: bool = False) -> None:
        """Renames the files, and then lists the new replica. The caller holds the lock."""
        volume = self._replicas.volume_of(old)
        with self._replicas.at_disk(old.block_id, volume):
            volume.move(old, new, data_first=data_first)
            try:
                if sync:
                    volume.sync_names(new)
            except OSError:
                # An unfinished copy may have overwritten the listed replica, and so must stay.
                if new.state is ReplicaState.FINALIZED:
                    volume.move(new, old)
                raise
        self._replicas.set(new)

    def close(self, opened: OpenReplica, *, discard: bool = False) -> None:
        """Ends the write and cleans up a replica that was not finalized. An incomplete copy is
        deleted. A client's replica is kept for the recovery of its pipeline, unless its disk failed
        (`discard`) before any byte of it was acknowledged."""
        try:
            if opened.replica.state is not ReplicaState.FINALIZED:
                self._close(opened, discard=discard)
        except OSError as error:
            log.warning("the files of %s can't be removed: %s", opened.replica.describe(), error)
        finally:
            try:
                opened.files.close()
            finally:
                opened.writer.ended()

    def _close(self, opened: OpenReplica, *, discard: bool) -> None:
        with self._lock:
            if self.get(opened.replica.block_id) is opened:
                self._release(opened)
                replica = opened.replica
                useless = replica.state is ReplicaState.TEMPORARY or (discard and not replica.acked)
                if (volume := self._replicas.volume_of(replica)).failed:
                    return
                if useless:
                    remove = self._replicas.remove_copy if opened.beside else self._replicas.remove
                    remove(replica)
                elif volume.has_failed_sync(replica):
                    # The files may have lost unsynced pages, as after a power failure (R6).
                    self._replicas.set(replace(replica, state=ReplicaState.RWR))

    def _release(self, opened: OpenReplica) -> None:
        del self._open[opened.replica.block_id]
        self._replicas.growing.pop(opened.replica.block_id, None)
        opened.lengths = None
        self._replicas.volume_of(opened.replica).reservations.discard(opened.reservation)

    def _check_owner(self, opened: OpenReplica) -> None:
        if self._open.get(opened.replica.block_id) is not opened:
            raise IOFault(f"another writer has taken over {opened.replica.describe()}")
        if self._replicas.volume_of(opened.replica).failed:
            raise IOFault(f"the volume of {opened.replica.describe()} has failed")

    def _notify(self, replica: Replica, status: BlockStatus, delete_hint: str = "") -> None:
        self._listener.replica_changed(BlockChange.of(replica, status, delete_hint))


def _truncate(files: ReplicaFiles, old: Replica, new: Replica) -> bytes:
    """Truncates the files to the new length; returns the checksum of
    an incomplete last chunk."""
    found, length = files.data_bytes(), new.on_disk
    if found < length:
        raise IOFault(f"the block file is shorter than it should be: {new.describe()}")
    if found > length:
        files.truncate(old.on_disk, length)
    start = files.checksum.chunk_start(length)
    return files.crcs(start, length - start) if start < length else b""


class _Opening:
    """A context that releases the space and closes the files if a replica can't be opened."""

    files: ReplicaFiles | None = None

    def __init__(self, volume: Volume, reservation: Reservation) -> None:
        self._reservations, self._reservation = volume.reservations, reservation

    def __enter__(self) -> _Opening:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if kind is not None:
            self._reservations.discard(self._reservation)
            if self.files is not None:
                self.files.close()
