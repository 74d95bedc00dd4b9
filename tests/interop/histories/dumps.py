"""Core. The files that one of our namespaces shows, in the form of HistoryDump.java."""

from __future__ import annotations

import base64
from collections.abc import Container
from typing import Any

from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs

Entry = dict[str, Any]
Dump = dict[str, Entry]
"""The attributes of each path, in the present tree and in all snapshots. A block is a list of its
id, its generation stamp, and the number of its bytes that the file has."""

SUPERUSER = Principal("hdfs", is_superuser=True)
Status = hdfs.HdfsFileStatusProto


def is_in_snapshot(path: str) -> bool:
    return "/.snapshot/" in path


def is_within(path: str, top: str) -> bool:
    return f"{path}/".startswith(f"{top}/")


def block_ids(dump: Dump) -> set[int]:
    return {block[0] for entry in dump.values() for block in entry.get("blocks", ())}


def dump_of(ns: Namespace, unlisted: Container[str] = ()) -> Dump:
    """Takes each status from a listing, but asks for the `unlisted` paths by name, as the dump of
    Hadoop does. In a snapshot, the two calls can give different storage policies."""
    dump: Dump = {}
    waiting = [""]
    for directory in waiting:
        listing = query.listing(ns, None, directory or "/", b"")
        assert listing is not None, f"{directory} is listed, but does not exist"
        for status, row in zip(listing.statuses, listing.rows, strict=True):
            path = f"{directory}/{status.path.decode()}"
            assert path not in dump, f"{path} is listed twice"
            shown = query.file_status(ns, None, path, follow=False) if path in unlisted else status
            assert shown is not None, f"{path} is listed, but does not exist"
            entry = dump[path] = _entry(ns, path, shown, row)
            if status.fileType == Status.IS_DIR:
                waiting.append(path)
            if "snapshottable" in entry:
                waiting.append(f"{path}/.snapshot")
    return dump


def _entry(ns: Namespace, path: str, status: Status, row: int) -> Entry:
    entry: Entry = {
        "id": status.fileId,
        "mode": status.permission.perm & 0o1777,
        "owner": f"{status.owner}:{status.group}",
        "mtime": status.modification_time,
        "policy": status.storagePolicy,
    }
    if status.HasField("ecPolicy"):
        entry["striping"] = status.ecPolicy.id
    if status.fileType == Status.IS_SYMLINK:
        return entry | {"target": status.symlink.decode()}
    if status.fileType == Status.IS_FILE:
        entry |= _file(ns, path, status)
    elif not is_in_snapshot(path):
        quotas = ns.quotas.get(row)
        entry["quota"] = [quotas.namespace, quotas.space] if quotas else [-1, -1]
        if status.flags & Status.SNAPSHOT_ENABLED:
            entry["snapshottable"] = True
    if status.flags & Status.HAS_ACL:
        entries = query.acl_status(ns, None, path).entries
        entry["acl"] = [f"{e.scope}:{e.type}:{e.name}:{e.permissions}" for e in entries]
    if xattrs := query.get_xattrs(ns, SUPERUSER, path, []):
        entry["xattrs"] = {each.name: each.value.decode() for each in xattrs}
    return entry


def _file(ns: Namespace, path: str, status: Status) -> Entry:
    located = query.located_file(ns, None, path, 0)
    entry: Entry = {
        "length": status.length,
        "atime": status.access_time,
        "replication": status.block_replication,
        "blocks": [
            [block.block_id, block.gen_stamp, block.num_bytes]
            for block in located.blocks
            if block.num_bytes or located.under_construction
        ],
    }
    if located.under_construction:
        entry["open"] = True
    if located.encryption is not None:
        entry["key"] = base64.b64encode(located.encryption.key).decode()
    return entry
