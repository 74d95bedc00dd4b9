"""Adapter. Reads replicas from their files, with descriptors from a DataNode on this machine.

Descriptors are requested for each read and never kept, so this client needs no shared memory.
"""

from __future__ import annotations

import functools
import logging
import os
import socket
import stat
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import PurePosixPath

from hdfsd.base.config.replicas.data_port import DomainSocketSettings
from hdfsd.base.errors import CorruptData, HdfsdError, IOFault, LinkError
from hdfsd.base.ids import Address
from hdfsd.protocol.transfer.hosts import endpoints_of, family_of, place_of
from hdfsd.protocol.wire.checksum import (
    META_HEADER_BYTES,
    META_VERSION,
    ChecksumType,
    ChunkChecksum,
)
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Status, message_bounds, operation, parse

log = logging.getLogger(__name__)
PIECE_BYTES = 1 << 20
_REPLY_BYTES = 4096


class ShortCircuit:
    """A client's access to the domain sockets of DataNodes. Several threads may use it."""

    def __init__(self, settings: DomainSocketSettings, timeout_ms: int) -> None:
        self._settings = settings
        self._timeout_ms = timeout_ms
        self._disabled_until_s: dict[str, float] = {}
        self._protected_paths: set[str] = set()

    def read(
        self, datanode: Address, block: hdfs.LocatedBlockProto, offset: int, *, verify: bool
    ) -> Iterator[bytes]:
        """Yields the block's bytes from `offset` up to `numBytes`. After any failure it ends early,
        and the caller reads the rest over TCP. This includes a wrong checksum, which may only mean
        that the replica has just been appended to."""
        path = self._settings.path_of(datanode.port)
        if time.monotonic() < self._disabled_until_s.get(path, 0) or not _is_local(datanode.host):
            return
        verify = verify and not self._settings.skips_checksums
        with ExitStack() as descriptors:
            try:
                data, meta = self._request(path, block, descriptors)
                yield from _pieces(data, meta, range(offset, block.b.numBytes), verify)
            except LinkError as error:
                log.warning("short-circuit reads are disabled for a while: %s", error)
                self._disabled_until_s[path] = time.monotonic() + self._settings.disable_ms / 1000
            except (HdfsdError, OSError) as error:
                log.info("blk_%d is read without a short circuit: %s", block.b.blockId, error)

    def _request(
        self, path: str, block: hdfs.LocatedBlockProto, descriptors: ExitStack
    ) -> tuple[int, int]:
        """Returns the descriptors of the block file and the meta file. Raises LinkError if the
        socket is of no use, and another HdfsdError if only this replica is refused."""
        header = data_transfer.BaseHeaderProto(block=block.b, token=block.blockToken)
        request = data_transfer.OpRequestShortCircuitAccessProto(
            header=header, maxVersion=META_VERSION
        )
        try:
            if path not in self._protected_paths:
                _require_protected(path)
                self._protected_paths.add(path)
            with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as sock:
                sock.settimeout(self._timeout_ms / 1000)
                sock.connect(path)
                sock.sendall(operation(Op.REQUEST_SHORT_CIRCUIT_FDS, request))
                reply, received = _receive(sock, descriptors)
        except OSError as error:
            raise LinkError(f"{path}: {error}") from error
        if reply.status == Status.ERROR_UNSUPPORTED and not reply.shortCircuitAccessVersion:
            raise LinkError(f"{path}: {reply.message}")
        if len(received) != 2:
            raise IOFault(reply.message or "the descriptors did not arrive")
        return received[0], received[1]


def _require_protected(path: str) -> None:
    """Raises OSError if a directory of the path is missing, or if many users can write to it. No
    DataNode listens at such a path, so a socket there belongs to somebody else."""
    if not path.startswith("/"):
        raise PermissionError("the socket path must be absolute")
    for directory in PurePosixPath(path).parents:
        found = os.stat(directory)
        if found.st_mode & stat.S_IWOTH or (found.st_mode & stat.S_IWGRP and found.st_gid != 0):
            raise PermissionError(f"other users can write to {directory}")


def _receive(
    sock: socket.socket, descriptors: ExitStack
) -> tuple[data_transfer.BlockOpResponseProto, list[int]]:
    """Receives the reply and, after a success, the byte that carries the descriptors. One call may
    return both, so every call must accept descriptors."""
    data, received = b"", []
    while True:
        more, passed, _, _ = socket.recv_fds(sock, _REPLY_BYTES, 2)
        for descriptor in passed:
            descriptors.callback(os.close, descriptor)
            os.set_inheritable(descriptor, False)
        if not more:
            raise ConnectionResetError("the DataNode closed the connection")
        data += more
        received += passed
        if (bounds := message_bounds(data, 0, len(data))) is not None:
            reply = parse(data_transfer.BlockOpResponseProto, data[bounds[0] : bounds[1]])
            if reply.status != Status.SUCCESS or len(data) > bounds[1]:
                return reply, received


def _pieces(data: int, meta: int, wanted: range, verify: bool) -> Iterator[bytes]:
    """Yields a range of a block file. Raises CorruptData and OSError."""
    checksum = ChunkChecksum(ChecksumType.NULL, 1)
    if verify:
        header = os.pread(meta, META_HEADER_BYTES, 0)
        checksum = ChunkChecksum.of_meta_header(header, "the meta file")
    step = checksum.chunk_start(PIECE_BYTES)
    chunks_end = checksum.chunk_count(wanted.stop) * checksum.bytes_per_checksum
    for at in range(checksum.chunk_start(wanted.start), wanted.stop, step):
        piece = os.pread(data, min(step, chunks_end - at), at)
        size = checksum.crcs_bytes(len(piece))
        crcs = os.pread(meta, size, checksum.crc_offset(at))
        if len(piece) < min(step, wanted.stop - at) or len(crcs) < size:
            raise CorruptData("the replica", at, "a file is too short")
        if checksum.first_mismatch(piece, crcs) is not None:
            raise CorruptData("the replica", at, "a checksum is wrong")
        yield piece[max(0, wanted.start - at) : wanted.stop - at]


@functools.lru_cache(maxsize=4096)
def _is_local(host: str) -> bool:
    """Returns whether a host is this machine, which can bind only to its own addresses."""
    try:
        ip, _ = endpoints_of(host, 0)[0]
        with socket.socket(family_of(ip), socket.SOCK_DGRAM) as probe:
            probe.bind(place_of(ip, 0))
    except OSError:
        return False
    return True
