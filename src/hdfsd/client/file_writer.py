"""Adapter. Writes one file: sends its data in blocks and packets, renews its lease, and closes it.

Used as a context manager, a writer starts threads that renew the lease and send heartbeats. Without
the context, the caller must call `keep_alive` and `renew_lease` regularly, and end with `complete`
or `disconnect`. Source: Hadoop's DFSOutputStream and LeaseRenewer.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import TracebackType
from typing import Self

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.client.block_writer import BlockWriter, WritableFile
from hdfsd.client.datanodes import DataNodes, name_of
from hdfsd.client.encryption_keys import NameNode
from hdfsd.client.late_start import LateStart
from hdfsd.client.striped.group_writer import GroupWriter
from hdfsd.client.striped.write_rules import group_bytes_max
from hdfsd.protocol.transfer.threads import AnyThread, start_thread
from hdfsd.protocol.wire.checksum import BytesLike
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.protocol.wire.packets import PACKET_HEADER_BYTES_MAX

log = logging.getLogger(__name__)
LEASE_RENEWAL_MS = 30_000
"""The interval between renewals of the lease. It is half of the lease's soft limit, after which
another client may take over the file."""
RENEWALS = LateStart(1.0)
"""Starts a file's renewal threads after one second, so that short writes need no threads."""


class FileWriter:
    """The writer of one file. As a context manager it closes the file on exit, even after an
    exception in the caller's code, unless a write has failed."""

    def __init__(self, namenode: NameNode, datanodes: DataNodes, file: WritableFile) -> None:
        self._namenode = namenode
        self._datanodes = datanodes
        self._file = file
        chunk = datanodes.checksum.bytes_per_checksum + datanodes.checksum.crc_bytes
        space = datanodes.settings.packet_bytes - PACKET_HEADER_BYTES_MAX
        self._packet_bytes = max(1, space // chunk) * datanodes.checksum.bytes_per_checksum
        self._block_bytes = file.block_size
        """The amount of data in a full block or block group."""
        if file.layout is not None:
            self._block_bytes = group_bytes_max(file.layout, file.block_size)
        self._unsent = b""
        """Bytes that do not fill a packet yet."""
        self._packet: bytearray | None = None
        """The packet that `write_from` is filling. Its first `_filled` bytes are valid."""
        self._filled = 0
        self._previous: hdfs.ExtendedBlockProto | None = None
        self._writing: BlockWriter | GroupWriter | None = None
        self._failed = self._is_abandoned = False
        self._stopped = threading.Event()
        self._renewal_threads: list[AnyThread] = []
        self._starting = threading.Lock()

    @property
    def file_id(self) -> int:
        return self._file.file_id

    def __enter__(self) -> Self:
        RENEWALS.add(self._start_renewals)
        return self

    def _start_renewals(self) -> None:
        with self._starting:
            if self._stopped.is_set():
                return
            # The threads are separate because DataNodes need heartbeats even during a NameNode
            # failover.
            for renew in (self._keep_connected, self._keep_lease):
                self._renewal_threads.append(start_thread("renewal", renew))

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        try:
            if error is None and not self._is_abandoned:
                self.complete()
            elif isinstance(error, Exception) and not (self._failed or self._is_abandoned):
                with suppress(HdfsdError):
                    self.complete()
        finally:
            with self._starting:
                self._stopped.set()
            for thread in self._renewal_threads:
                thread.join()
            self.disconnect()

    def disconnect(self) -> None:
        """Closes the connections to DataNodes. A file that was not completed stays open on the
        NameNode."""
        if self._writing is not None:
            self._writing.disconnect()

    def abandon(self) -> None:
        """Leaves the file open when the context exits. Use this if the file is about to be
        deleted."""
        self._is_abandoned = True

    def continue_after(self, last: hdfs.LocatedBlockProto, *, new_block: bool) -> None:
        """Prepares an append. Data goes into `last`, the file's partly filled last block, or with
        `new_block` into a new block. An erasure-coded file always gets a new group."""
        if new_block or self._file.layout is not None:
            self._previous = last.b
            return
        self._writing = BlockWriter(self._namenode, self._datanodes, self._file)
        with self._recording_failure():
            self._writing.append_to(last)

    def write(self, data: bytes) -> None:
        """Writes data. Raises HdfsdError if no DataNode is left or the NameNode refuses."""
        with self._recording_failure():
            self._write(memoryview(data))

    def write_from(self, receive_into: Callable[[memoryview], int]) -> None:
        """Writes what `receive_into` delivers, until it returns 0. The data is received straight
        into packets, so it is not copied. Raises HdfsdError."""
        with self._recording_failure():
            while True:
                size = self._next_packet_bytes()
                packet, filled = self._packet or bytearray(size), self._filled
                self._packet = packet
                if not (count := receive_into(memoryview(packet)[filled:])):
                    return
                self._filled += count
                if self._filled == size:
                    self._packet, self._filled = None, 0
                    self._send(packet)

    @contextmanager
    def _recording_failure(self) -> Iterator[None]:
        """Records a failed write. The file can't be closed afterwards, so it stays open until its
        lease expires."""
        try:
            yield
        except BaseException:
            self._failed = True
            raise

    def _write(self, view: memoryview) -> None:
        at = 0
        while len(self._unsent) + len(view) - at >= (size := self._next_packet_bytes()):
            end = at + size - len(self._unsent)
            self._send(self._unsent + view[at:end] if self._unsent else view[at:end])
            self._unsent, at = b"", end
        self._unsent += view[at:]

    def _next_packet_bytes(self) -> int:
        # Returns the size of the next packet. Packets end at chunk boundaries, also after an append
        # to an incomplete chunk.
        offset = 0 if self._writing is None else self._writing.offset
        unaligned = offset % self._datanodes.checksum.bytes_per_checksum
        size = self._packet_bytes
        if unaligned:
            size = self._datanodes.checksum.bytes_per_checksum - unaligned
        return min(size, self._block_bytes - offset)

    def _send(self, data: BytesLike) -> None:
        if self._writing is None:
            self._writing = self._next_writer()
            self._writing.create(self._previous)
        self._writing.send(data)
        if self._writing.offset >= self._block_bytes:
            self._end_block()

    def _next_writer(self) -> BlockWriter | GroupWriter:
        if self._file.layout is None:
            return BlockWriter(self._namenode, self._datanodes, self._file)
        return GroupWriter(self._namenode, self._datanodes, self._file, self._packet_bytes)

    def _end_block(self) -> None:
        assert self._writing is not None
        self._previous = self._writing.finish()
        self._writing = None

    @property
    def is_striped(self) -> bool:
        return self._file.layout is not None

    def flush(self, *, sync: bool = False) -> None:
        """Waits until every new reader can get all bytes that were written (hflush). With `sync`,
        the block that is being written is also on the disks of its DataNodes (hsync). Raises
        HdfsdError.

        As in Hadoop, this has no effect on an erasure-coded file, because the parity of an
        incomplete stripe could not be changed later."""
        if self.is_striped:
            return
        with self._recording_failure():
            self._send_rest()
            if isinstance(self._writing, BlockWriter):
                self._writing.flush(sync=sync)

    def update_length(self) -> None:
        """Reports the flushed length to the NameNode, whose listings otherwise count only full
        blocks until the file is closed (SyncFlag.UPDATE_LENGTH). Raises HdfsdError."""
        if self.is_striped:
            return
        if self._writing is not None:
            length = self._writing.offset
        elif self._previous is not None:
            length = self._previous.numBytes
        else:
            return
        request = client_namenode.FsyncRequestProto(
            src=self._file.path,
            client=self._datanodes.client_name,
            lastBlockLength=length,
            fileId=self._file.file_id,
        )
        self._namenode("fsync", request)

    def _send_rest(self) -> None:
        if self._packet is not None:
            self._unsent = bytes(memoryview(self._packet)[: self._filled])
            self._packet, self._filled = None, 0
        while self._unsent:
            size = min(len(self._unsent), self._next_packet_bytes())
            data, self._unsent = self._unsent[:size], self._unsent[size:]
            self._send(data)

    def end_block(self) -> None:
        """Sends the buffered data and finishes the block, but leaves the file open. Raises
        HdfsdError."""
        self._send_rest()
        if self._writing is not None:
            self._end_block()

    def complete(self) -> None:
        """Sends the buffered data and closes the file. Raises HdfsdError."""
        self.end_block()
        request = client_namenode.CompleteRequestProto(
            src=self._file.path,
            clientName=self._datanodes.client_name,
            last=self._previous,
            fileId=self._file.file_id,
        )
        for delay_s in self._datanodes.retry_delays_s:
            if self._namenode("complete", request).result:
                return
            time.sleep(delay_s)
        raise IOFault(
            f"Unable to close file because the last block {_name(self._previous)} does not have"
            " enough number of replicas."
        )

    def _keep_connected(self) -> None:
        """Sends heartbeats, so that the DataNodes do not time out while the caller writes
        nothing."""
        while not self._stopped.wait(self._datanodes.settings.heartbeat_ms / 1000):
            self.keep_alive()

    def keep_alive(self) -> None:
        """Sends a heartbeat to the DataNodes if one is due. Another thread calls this."""
        if (writing := self._writing) is not None:
            writing.keep_alive()

    def _keep_lease(self) -> None:
        while not self._stopped.wait(LEASE_RENEWAL_MS / 1000):
            self.renew_lease()

    def renew_lease(self) -> None:
        """Renews the lease. During a failover of the NameNodes this blocks, so call it from a
        thread of its own."""
        request = client_namenode.RenewLeaseRequestProto(clientName=self._datanodes.client_name)
        try:
            self._namenode("renewLease", request)
        except HdfsdError as error:
            log.warning("%s: the lease was not renewed: %s", self._file.path, error)


def _name(block: hdfs.ExtendedBlockProto | None) -> str:
    return "" if block is None else name_of(block)
