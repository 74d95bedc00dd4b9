"""Adapter. Writes a history into the directories of a local cluster."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterable, Sequence
from functools import cache
from hashlib import md5
from itertools import product
from pathlib import Path
from unittest.mock import patch

from hdfsd.base.ids import Block, TxId
from hdfsd.base.ports.key_provider import KeyOptions
from hdfsd.datanode.replicas import layout
from hdfsd.io.security.credentials import NO_PASSWORD
from hdfsd.journal.editlog import files, segment
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.security.keystores import jceks
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.testing.minicluster import cluster as local_cluster
from tests.support.aged.history import CHANGED_MS, CONTENT, History

KEY = "sales"
LINKS_PER_FILE = 1000


def settings_for(history: History, directory: Path) -> dict[str, object]:
    """Writes the lists of DataNodes into a directory, and returns the keys that the cluster needs.
    The retired DataNodes have addresses of the loopback network."""
    numbers = range(history.retired_datanodes)
    retired = "".join(f"127.77.{number // 250}.{number % 250 + 1}\n" for number in numbers)
    (directory / "hosts").write_text(f"127.0.0.1\n{retired}")
    (directory / "retired").write_text(retired)
    return {
        "dfs.hosts": directory / "hosts",
        "dfs.hosts.exclude": directory / "retired",
        "dfs.namenode.delegation.token.always-use": "true",
    }


def write_history(history: History, cluster: Path, shared: Path | None = None) -> None:
    """Replaces the data of a stopped cluster that has no files yet. `shared` is its shared
    directory, if it has one instead of JournalNodes."""
    plan = local_cluster.load(str(cluster)).plan

    def directories(role: str, pattern: str) -> list[Path]:
        roots = (Path(root) for daemon in plan.of_role(role) for root in daemon.dirs)
        return [path for root in roots for path in root.glob(pattern)]

    names, journals = directories("namenode", "current"), directories("journalnode", "*/current")
    for journal in journals:
        (journal / "last-promised-epoch").write_text(f"{history.epochs}\n")
        (journal / "last-writer-epoch").write_text(f"{history.epochs}\n")
        (journal / "committed-txid").write_bytes(history.last_txid.to_bytes(8))
    if shared is not None:
        journals.append(shared / "current")
        claim = shared / "current/hdfsd-writer"
        claim.write_text(re.sub(r"^\d+", str(history.epochs), claim.read_text()))
    write_images(history.namespace(time.time_ns() // 10**6), history.image_txids, names)
    _write_segments(history, [*names, *journals])
    for finalized in directories("datanode", "current/BP-*/current/finalized"):
        write_replicas(finalized, map(history.block, range(history.files)), CONTENT)
        if history.has_all_subdirectories:
            for upper, lower in product(range(32), repeat=2):
                (finalized / f"subdir{upper}/subdir{lower}").mkdir(parents=True, exist_ok=True)
    for store in directories("kms", "kms.keystore"):
        store.write_bytes(_key_store(history.key_versions))


def write_images(namespace: Namespace, txids: Sequence[TxId], names: Sequence[Path]) -> None:
    """Replaces the images in the `current` directories of a nameservice."""
    (namespace_id,) = re.findall(r"namespaceID=(\d+)", (names[0] / "VERSION").read_text())
    _delete(names, "fsimage_*")
    for txid in txids:
        name = files.image_name(txid)
        data = b"".join(save(namespace, ImageHeader(int(namespace_id), txid)))
        digest = files.md5_line(md5(data, usedforsecurity=False).hexdigest(), name)
        for directory in names:
            (directory / name).write_bytes(data)
            (directory / files.md5_name(name)).write_text(digest)
            (directory / "seen_txid").write_text(f"{txid}\n")


def write_replicas(finalized: Path, blocks: Iterable[Block], data: bytes) -> None:
    """Gives a volume replicas that all have the same data. Most are hard links, for speed."""
    checksum = ChunkChecksum()
    make_directory = cache(os.makedirs)
    for count, block in enumerate(blocks):
        directory = f"{finalized}/{layout.subdirs(block.block_id)}"
        make_directory(directory, exist_ok=True)
        path = f"{directory}/{layout.block_name(block.block_id)}"
        meta = f"{directory}/{layout.meta_name(block.block_id, block.gen_stamp)}"
        if count % LINKS_PER_FILE == 0:
            Path(path).write_bytes(data)
            Path(meta).write_bytes(checksum.meta_header() + checksum.crcs(data))
            first_path, first_meta = path, meta
        else:
            os.link(first_path, path)
            os.link(first_meta, meta)


def _write_segments(history: History, directories: Sequence[Path]) -> None:
    _delete(directories, "edits_*")
    for first, last, edits in history.segments():
        name = files.finalized_name(first, last)
        original, *copies = (f"{directory}/{name}" for directory in directories)
        Path(original).write_bytes(segment.header() + edits)
        for copy in copies:
            os.link(original, copy)


def _delete(directories: Iterable[Path], pattern: str) -> None:
    for directory in directories:
        for path in directory.glob(pattern):
            path.unlink()


def _key_store(versions: int) -> bytes:
    """Returns a store with one key. All entries have the same salt, so their slow cipher is derived
    only once here, while a daemon pays the usual price for each entry."""

    def salt(count: int) -> bytes:
        return bytes(range(count))

    with patch.object(jceks, "_cipher", cache(jceks._cipher)):
        key = Keyring("", NO_PASSWORD).created(KEY, KeyOptions(), None, salt, CHANGED_MS)
        entries = dict(key.entries)
        for _ in range(versions - 1):
            # A roll copies its keyring, so this one has only the key's metadata.
            key = Keyring("", NO_PASSWORD, {KEY: entries[KEY]})
            entries |= key.rolled(KEY, os.urandom(16), salt, CHANGED_MS).entries
    return jceks.content_of(entries, NO_PASSWORD)
