"""StorageInfo and NamespaceInfo in messages."""

from __future__ import annotations

from hdfsd.base.ids import NamespaceInfo, StorageInfo
from hdfsd.protocol.wire.storage_info import from_namespace_message, namespace_message

NAMESPACE = NamespaceInfo(StorageInfo(-67, -4711, 1700000000000, "CID-a"), "BP-1-127.0.0.1-1")


def test_layout_version_and_namespace_id_are_sent_as_unsigned_numbers() -> None:
    message = namespace_message(NAMESPACE)
    assert message.storageInfo.layoutVersion == 2**32 - 67
    assert message.storageInfo.namespceID == 2**32 - 4711
    assert from_namespace_message(message) == NAMESPACE
