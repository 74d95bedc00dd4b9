"""Adapter. The connections of a tool that moves replicas to one nameservice, and its lock file.

Every call goes on through a failover. Source: Hadoop's NameNodeConnector and KeyManager.
"""

from __future__ import annotations

import logging
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cached_property
from typing import Any

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import namenode
from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.protection.token_signing import TokenSigning
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import (
    AlreadyBeingCreated,
    ConfigError,
    FileAlreadyExists,
    FileNotFound,
    HdfsdError,
    IOFault,
    NoSuchMethod,
    RecoveryInProgress,
)
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.fs.namenode_calls import ask_daemon, namenode_proxy
from hdfsd.client.fs.runners import ThreadRunner
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.security.tokens.block_tokens import KIND, AccessMode, BlockTokenIdentifier
from hdfsd.protocol.wire.messages import (
    Message,
    client_datanode,
    client_namenode,
    ha_service,
    hdfs_server,
)
from hdfsd.protocol.wire.messages import namenode as namenode_messages
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL, NAMENODE_PROTOCOL
from hdfsd.tools.balancing.cluster_view import ClusterView, Group, Move
from hdfsd.tools.balancing.settings import BalancerSettings

log = logging.getLogger(__name__)

BALANCER_LOCK = "/system/balancer.id"
MOVER_LOCK = "/system/mover.id"
KEY_FETCHES_PER_INTERVAL = 4
QUESTION_MS = 5_000
"""The time limit of a question to one daemon, without whose answer the tool can go on."""


def authorities(conf: Configuration, settings: ClientSettings) -> list[str]:
    """Returns the cluster's own nameservices, or else its only NameNode. `-fs` chooses one. Raises
    ConfigError."""
    default = uris.default_filesystem(settings.default_fs)
    if default.scheme == "hdfs" and conf.source("fs.defaultFS") == "-D":
        return [default.authority]
    if found := conf.get_list("dfs.internal.nameservices") or tuple(settings.nameservices):
        return list(found)
    if default.scheme != "hdfs" and not conf.get("dfs.namenode.rpc-address"):
        raise ConfigError(
            f"fs.defaultFS={settings.default_fs} names no cluster: set HADOOP_CONF_DIR, or write"
            " -fs hdfs://HOST:PORT"
        )
    return [default.authority if default.scheme == "hdfs" else str(namenode(conf, "", "").rpc)]


class Nameservice:
    """Any thread may use a nameservice. Its methods raise HdfsdError, and its user must call
    `close`."""

    def __init__(self, conf: Configuration, settings: ClientSettings, authority: str) -> None:
        self._settings = settings
        signing = TokenSigning.from_configuration(conf)
        self._runner = ThreadRunner()
        self.files = HdfsFileSystem(conf, settings, authority, runner=self._runner)
        self.datanodes = self.files.datanodes
        self.uri = self.files.uri
        self._active = self._proxy(self.files.namenodes)
        self._standby: NameNodeProxy | None = None
        self._fetching_keys = threading.Lock()
        self._keys = DataNodeKeys(BlockTokenSettings(signing=signing))
        self._keys_due_s = 0.0

    def _proxy(self, addresses: list[Address]) -> NameNodeProxy:
        return namenode_proxy(addresses, self._settings, protocol=NAMENODE_PROTOCOL)

    def call(self, method: str, request: Message) -> Any:
        """Makes a call of NamenodeProtocol."""
        return self._runner.run(self._active.call(method, request))

    def close(self) -> None:
        for proxy in filter(None, (self._active, self._standby)):
            self._runner.run(proxy.close())
        self.files.close()

    # --- the cluster ---

    @cached_property
    def pool_id(self) -> str:
        return str(self.call("versionRequest", hdfs_server.VersionRequestProto()).info.blockPoolID)

    def view(self, *, by_pool: bool = False) -> ClusterView:
        request = client_namenode.GetDatanodeStorageReportRequestProto(type=client_namenode.LIVE)
        reports = self.files.call_active("getDatanodeStorageReport", request)
        return ClusterView(reports.datanodeStorageReports, by_pool=by_pool)

    def is_upgrading(self) -> bool:
        finalized = self.call(
            "isUpgradeFinalized", namenode_messages.IsUpgradeFinalizedRequestProto()
        )
        try:
            request = namenode_messages.IsRollingUpgradeRequestProto()
            is_rolling = self.call("isRollingUpgrade", request).isRollingUpgrade
        except NoSuchMethod:
            query = client_namenode.RollingUpgradeRequestProto(action=client_namenode.QUERY)
            info = self.files.call_active("rollingUpgrade", query).rollingUpgradeInfo
            is_rolling = info.startTime and not info.finalizeTime
        return bool(is_rolling or not finalized.isUpgradeFinalized)

    def blocks_of(
        self, group: Group, settings: BalancerSettings
    ) -> list[hdfs_server.BlockWithLocationsProto]:
        """Returns some blocks of a storage group, which a standby lists if the settings allow."""
        request = namenode_messages.GetBlocksRequestProto(
            datanode=group.node.id,
            size=settings.listing_bytes,
            minBlockSize=settings.block_bytes_min,
            timeInterval=settings.hot_block_ms,
            storageType=group.storage_type,  # type: ignore[arg-type]
        )
        proxy = self._active
        if not settings.lists_on_active_only:
            addresses = self.files.namenodes
            proxy = self._standby or self._proxy(sorted(addresses, key=self._is_no_standby))
            self._standby = proxy
        return list(self._runner.run(proxy.call("getBlocks", request)).blocks.blocks)

    def _is_no_standby(self, address: Address) -> bool:
        request = client_namenode.HAServiceStateRequestProto()
        try:
            answer = self.files.call_namenode(address, "getHAServiceState", request)
        except HdfsdError:
            return True
        return bool(answer.state != ha_service.STANDBY)

    def bandwidth_of(self, group: Group) -> int:
        """Asks a DataNode for its present limit in bytes per second."""
        call = ask_daemon(
            replace(self._settings, rpc_timeout_ms=QUESTION_MS),
            Address(self.datanodes.host_of(group.node), group.node.id.ipcPort),
            CLIENT_DATANODE_PROTOCOL,
            "getBalancerBandwidth",
            client_datanode.GetBalancerBandwidthRequestProto(),
        )
        return int(self._runner.run(call).bandwidth)

    # --- block tokens ---

    def token_for(self, move: Move, *, protobuf: bool) -> Token:
        """Signs the token of a move, which is empty in a cluster without block tokens. The target
        passes it on to the sender, so it has the rights of both."""
        now_ms = time.time_ns() // 1_000_000
        with self._fetching_keys:
            if time.monotonic() >= self._keys_due_s:
                keys = self.call("getBlockKeys", namenode_messages.GetBlockKeysRequestProto()).keys
                self._keys.merge(self.uri, self.pool_id, keys, now_ms=now_ms)
                pause_s = keys.keyUpdateInterval / 1000 / KEY_FETCHES_PER_INTERVAL
                self._keys_due_s = time.monotonic() + (pause_s or float("inf"))
        if not self._keys.required:
            return Token(b"", b"")
        signer = self._keys.signer()
        identifier = BlockTokenIdentifier(
            now_ms + signer.lifetime_ms,
            signer.key.key_id,
            self.files.user,
            self.pool_id,
            move.replica.block_id,
            (AccessMode.COPY, AccessMode.REPLACE),
            (move.target.storage_type,),
        ).encode(protobuf=protobuf)
        return Token(identifier, signer.key.mac(identifier), KIND)

    def forget_keys(self) -> None:
        """Makes the next token use new keys, because a NameNode may have restarted."""
        self._keys_due_s = 0.0

    # --- the lock file ---

    @contextmanager
    def locked(self, path: str, tool: str) -> Iterator[None]:
        """Keeps a lock file open, as Hadoop's tools do. Raises IOFault if another process does."""
        new = NewFile(FLAGS["CREATE"] | FLAGS["SHOULD_REPLICATE"], 0o644, 0o644)
        try:
            self._remove_if_abandoned(path)
            writer = self.files.create(path, new)
        except AlreadyBeingCreated, FileAlreadyExists:
            raise IOFault(f"Another {tool} is running.") from None
        with writer:
            try:
                # A finished block needs no pipeline, which a DataNode's death would break.
                writer.write(socket.gethostname().encode())
                writer.end_block()
                yield
            finally:
                writer.abandon()
                try:
                    self.files.delete(path, recursive=False)
                except HdfsdError as error:
                    log.warning("Failed to delete %s: %s", path, error)

    def _remove_if_abandoned(self, path: str) -> None:
        """Deletes a lock file whose lease has expired or which is closed. Raises
        AlreadyBeingCreated for one that is in use."""
        request = client_namenode.AppendRequestProto(
            src=path, clientName=self.files.client_name, flag=FLAGS["APPEND"] | FLAGS["NEW_BLOCK"]
        )
        with suppress(FileNotFound):
            with suppress(RecoveryInProgress):
                self.files.call_active("append", request)
            self.files.delete(path, recursive=False)
