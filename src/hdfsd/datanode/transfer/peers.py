"""Adapter. Connections to other DataNodes, and helpers for all operations of the data port."""

from __future__ import annotations

import os
import secrets
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache

from hdfsd.base.config.settings.datanode import TransferSettings
from hdfsd.base.errors import HdfsdError, RemoteFault
from hdfsd.base.ids import Address, Block
from hdfsd.base.tokens import Token
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.replicas.latency_watch import LatencyWatch
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.datanode.transfer.stalled_writes import StalledWrites
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.transfer.successors import Successors
from hdfsd.datanode.transfer.waiting_writers import WaitingWriters
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.security.tokens.encoding import to_proto
from hdfsd.protocol.transfer.handshake import credentials_for
from hdfsd.protocol.transfer.stream import OnSocket
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer, hdfs, security
from hdfsd.protocol.wire.packets import CONGESTED, NOT_SLOW, SLOW, UNCONGESTED

OPERATION_ERRORS = (HdfsdError, OSError)
"""Errors that an operation may raise without a defect in the code."""
TOKEN_USER = "datanode"
"""The user in the tokens that DataNodes sign. Only logs show it."""
_checked_checksum = lru_cache(maxsize=16)(ChunkChecksum.checked)
_CORES = os.cpu_count() or 1


@dataclass(frozen=True, slots=True)
class Peers:
    """The means by which this DataNode connects to other DataNodes."""

    settings: TransferSettings
    datanode_id: Callable[[], hdfs.DatanodeIDProto]
    """The id with which this DataNode is registered."""
    watch: LatencyWatch | None = None
    """Measures how fast the other DataNodes are."""
    activity: Activity = field(default_factory=Activity)
    """Counts what the threads of the data port do."""
    keys: DataNodeKeys = field(default_factory=DataNodeKeys.without_tokens)
    """The block keys, which check the tokens of peers and sign those of this DataNode."""
    limits: Limits = field(default_factory=Limits)
    is_slow: Callable[[], bool] = bool
    """Whether a NameNode counts this DataNode among the slow ones."""
    report_corrupt: Callable[[Block, hdfs.DatanodeInfoProto], None] = lambda block, node: None
    """Tells the NameNodes that another DataNode has sent a corrupt replica."""
    successors: Successors = field(default_factory=Successors)
    writers: WaitingWriters = field(default_factory=WaitingWriters)
    stalls: StalledWrites = field(default_factory=StalledWrites)

    def signals(self) -> int:
        """Returns the signals for acknowledgements. Hadoop's clients pause for a congested node,
        and replace a slow one."""
        settings, found = self.settings, 0
        if settings.congestion_load is not None:
            is_congested = os.getloadavg()[0] > settings.congestion_load * _CORES
            found = CONGESTED if is_congested else UNCONGESTED
        if settings.signals_slowness:
            found |= SLOW if self.is_slow() else NOT_SLOW
        return found

    @property
    def own_link(self) -> str:
        """Returns the name of this DataNode in `firstBadLink`."""
        datanode_id = self.datanode_id()
        return f"{datanode_id.ipAddr}:{datanode_id.xferPort}"

    def timer_to_last(
        self, targets: Sequence[hdfs.DatanodeInfoProto]
    ) -> Callable[[float], None] | None:
        """Returns a timer for sends to the only target. With several targets it returns None,
        because their speeds can't be told apart."""
        if self.watch is None or len(targets) != 1:
            return None
        return self.watch.timer_to(targets[0].id)

    def token(
        self,
        block: Block,
        mode: AccessMode,
        storage_types: Sequence[int] = (),
        storage_ids: Sequence[str] = (),
    ) -> security.TokenProto:
        """Signs a token for a request of this DataNode. It is empty in a cluster without tokens."""
        if not self.keys.required:
            return to_proto(Token(b"", b""))
        signed = self.keys.signer().token(
            TOKEN_USER,
            block.block_id,
            mode,
            now_ms=wall_ms(),
            storage_types=storage_types,
            storage_ids=storage_ids,
        )
        return to_proto(signed)

    def address_of(self, target: hdfs.DatanodeInfoProto) -> Address:
        host = target.id.hostName if self.settings.use_hostname else target.id.ipAddr
        return Address(host, target.id.xferPort)

    def connect(
        self,
        target: hdfs.DatanodeInfoProto,
        nodes: int,
        on_socket: OnSocket | None = None,
        *,
        token: security.TokenProto | None = None,
        timeout_ms: int | None = None,
    ) -> ReplicaStream:
        """Connects to the data port of another DataNode, the first of a pipeline of `nodes` nodes.
        For a read, `nodes` is 0, and only then does the stream get a large buffer. `token` is that
        of the request which follows. `on_socket` and the errors are those of ReplicaStream.connect.
        `timeout_ms` replaces the usual limit for the peer's silence."""
        settings = self.settings
        if timeout_ms is None:
            timeout_ms = settings.extended(settings.timeout_ms, nodes)
        address = self.address_of(target)
        key = None
        if settings.security.encrypts:
            key = self.keys.signer().encryption_key(secrets.token_bytes, now_ms=wall_ms())
        credentials = credentials_for(
            settings.security, address.port, token or security.TokenProto(), key
        )
        stream = ReplicaStream.connect(
            address,
            timeout_ms=timeout_ms,
            on_socket=on_socket,
            credentials=credentials,
            receives_data=nodes == 0,
        )
        stream.set_timeouts(timeout_ms, settings.extended(settings.write_timeout_ms, nodes))
        return stream


def wall_ms() -> int:
    """Returns the time with which tokens and keys expire."""
    return time.time_ns() // 1_000_000


def checksum_of(message: data_transfer.ChecksumProto) -> ChunkChecksum:
    """Converts a checksum message. Raises PeerError for a type of checksum that hdfsd does not
    support."""
    return _checked_checksum(message.type, message.bytesPerChecksum)


def drops_pages(strategy: data_transfer.CachingStrategyProto, *, default: bool) -> bool:
    """Returns whether a transfer's data leaves the page cache. The client's wish comes first."""
    return strategy.dropBehind if strategy.HasField("dropBehind") else default


def op_reply(status: int, reason: str = "") -> data_transfer.BlockOpResponseProto:
    """Builds the reply that most operations use."""
    reply = data_transfer.BlockOpResponseProto(status=status)  # type: ignore[arg-type]
    if reason:
        reply.message = reason
    return reply


def reason_of(error: BaseException) -> str:
    """Returns the text of an error in a reply to the peer."""
    return str(error) if isinstance(error, RemoteFault) else f"{type(error).__name__}: {error}"
