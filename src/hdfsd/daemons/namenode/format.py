"""Adapter. `hdfsd namenode -format`: a new, empty namespace (NameNode.format)."""

from __future__ import annotations

import ipaddress
import socket
import sys
import uuid
from collections.abc import AsyncIterator

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, StorageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.storage.expected_mounts import refuse_unmounted
from hdfsd.base.storage.version_file import date_comment
from hdfsd.daemons.namenode.kept_copies import keep_only_copies
from hdfsd.daemons.namenode.name_directories import FormatOptions, may_destroy, name_storage
from hdfsd.daemons.namenode.unused_journal import is_left_by_format
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.state.state import new_namespace
from hdfsd.namenode.storage.name_directories import NameStorage

NAMESPACE_ID_MAX = 0x7FFFFFFF


async def format_namenode(
    settings: NameNodeSettings, options: FormatOptions, ports: RealPorts, user: str
) -> int:
    """Creates a new, empty namespace in the name directories and on the shared journal."""
    if not settings.format_allowed:
        raise ConfigError("dfs.namenode.support.allow.format is false: formatting is forbidden")
    storage = name_storage(settings, ports)
    for directory in storage.all_dirs:
        refuse_unmounted(directory)
    info = new_info(options.cluster_id, ports)
    existing = [f"Storage Directory {d}" for d in storage.has_data()]
    if existing and not settings.reformat_allowed:
        raise ConfigError(
            "NameNode format aborted as reformat is disabled for this cluster"
            f" (dfs.reformat.disabled=true): {', '.join(existing)} has data"
        )
    journal = open_journal(settings, info, ports, user) if settings.journal else None
    is_repeated = await is_left_by_format(settings, storage, ports)
    if journal is not None and settings.journal and not is_repeated and await journal.has_data():
        existing.append(settings.journal.describe())
    if not may_destroy(existing, options):
        return 1
    storage.lock()
    try:
        if not existing and storage.has_data():
            raise StorageError("another process has just formatted the name directories")
        keep_only_copies(ports.disk, storage, "before-format")
        # Scripts take `current/VERSION` as proof of a format, so it appears with the image.
        async with storage.replacing() as arriving:
            await arriving.format(info, date_comment(ports.clock.wall_ms()))
            await _save_first_image(settings, arriving, info, ports, user)
            if journal is not None:
                await journal.format(info, force=options.force or is_repeated or bool(existing))
    finally:
        storage.unlock()
        if journal is not None:
            await journal.close()
    for directory in storage.all_dirs:
        print(f"Storage directory {directory} has been successfully formatted.", file=sys.stderr)
    return 0


async def _save_first_image(
    settings: NameNodeSettings,
    storage: NameStorage,
    info: NamespaceInfo,
    ports: RealPorts,
    user: str,
) -> None:
    namespace = new_namespace(settings, user, ports.clock.wall_ms())
    data = b"".join(save(namespace, ImageHeader(info.storage.namespace_id, TxId(0))))

    async def body() -> AsyncIterator[bytes]:
        yield data

    await storage.receive_image(TxId(0), body(), size=len(data), md5_hex=None)


def new_info(cluster_id: str | None, ports: RealPorts) -> NamespaceInfo:
    """Makes the ids of a new namespace, as Hadoop's NNStorage and NameNode do."""
    now_ms = ports.clock.wall_ms()
    host_ip = _own_ip()
    storage = StorageInfo(
        layout_version=NAMENODE_LAYOUT_VERSION,
        namespace_id=1 + ports.dice.below(NAMESPACE_ID_MAX),
        ctime_ms=now_ms,
        cluster_id=cluster_id or new_cluster_id(ports.dice),
    )
    pool = f"BP-{ports.dice.below(NAMESPACE_ID_MAX)}-{host_ip}-{now_ms}"
    return NamespaceInfo(storage, pool)


def new_cluster_id(dice: Dice) -> str:
    return f"CID-{uuid.UUID(bytes=dice.token(16), version=4)}"


def _own_ip() -> str:
    try:
        address = socket.gethostbyname(socket.gethostname())
        return str(ipaddress.ip_address(address))
    except OSError, ValueError:
        return "127.0.0.1"
