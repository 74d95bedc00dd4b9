"""Adapter. Fetches and keeps a client's data encryption key (dfs.encrypt.data.transfer)."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from hdfsd.base.config.replicas.data_port import ENCRYPT_KEY
from hdfsd.base.errors import SaslFailed
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs

NameNode = Callable[[str, Message], Any]
"""A function that makes one call of ClientProtocol. Any thread may call it."""


class EncryptionKeys:
    """The key of one client. Threads that need a new key at the same time each fetch one."""

    def __init__(self, namenode: NameNode) -> None:
        self._namenode = namenode
        self._encrypts: bool | None = None
        self._key: hdfs.DataEncryptionKeyProto | None = None

    def current(self) -> hdfs.DataEncryptionKeyProto | None:
        """Returns a key that has not expired, or None if the cluster does not encrypt transfers.
        Raises HdfsdError."""
        if (encrypts := self._encrypts) is None:
            request = client_namenode.GetServerDefaultsRequestProto()
            defaults = self._namenode("getServerDefaults", request).serverDefaults
            self._encrypts = encrypts = defaults.encryptDataTransfer
        if not encrypts:
            return None
        key = self._key
        if key is None or key.expiryDate <= time.time_ns() // 1_000_000:
            self._key = key = self._fetch()
        return key

    def _fetch(self) -> hdfs.DataEncryptionKeyProto:
        request = client_namenode.GetDataEncryptionKeyRequestProto()
        answer = self._namenode("getDataEncryptionKey", request)
        if not answer.HasField("dataEncryptionKey"):
            raise SaslFailed(f"The NameNode has {ENCRYPT_KEY}=true, but gives no encryption key")
        key: hdfs.DataEncryptionKeyProto = answer.dataEncryptionKey
        return key

    def forget(self) -> None:
        """Makes the next connection ask the NameNode again, whose keys or settings may be new."""
        self._encrypts = self._key = None
