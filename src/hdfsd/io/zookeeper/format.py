"""Adapter. `-formatZK` in ZooKeeper: all deletions and creations are one transaction.

The znodes above the nameservice's own also get the configured ACL (Hadoop's
ActiveStandbyElector.ensureParentZNode). A transaction can't change an ACL, so the right to do so is
tested beforehand: a format that fails because a right is missing has changed nothing.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from kazoo import exceptions as zk
from kazoo.client import KazooClient
from kazoo.security import ACL

from hdfsd.base.errors import StorageError
from hdfsd.base.ports.znode_acl import ZnodeAclEntry, missing_right, same_acl

ATTEMPTS = 5
"""The number of attempts to format. A lost connection or a concurrent change by another client
leads to another attempt."""
CONNECTION_LOST = (zk.ConnectionLoss, zk.OperationTimeoutError)
_CHANGED = (zk.NoNodeError, zk.NodeExistsError, zk.NotEmptyError, zk.BadVersionError)
CONSEQUENCES = (zk.RolledBackError, zk.RuntimeInconsistency)
"""The errors of those parts of a failed transaction that did not fail themselves."""


def format_znode(
    client: KazooClient, directory: str, acl: Sequence[ACL], *, keep: bool = False, root: str = ""
) -> None:
    """Replaces `directory` and everything below it with an empty znode. With `keep`, an existing
    `directory` stays as it is. `root` is the chroot with which `directory` begins; it is never
    changed. Raises StorageError if a right is missing, or kazoo's errors."""
    for attempt in range(1, ATTEMPTS + 1):
        try:
            _format(client, directory, list(acl), root, keep=keep)
            return
        except CONNECTION_LOST:
            if attempt == ATTEMPTS:
                raise
        except _CHANGED as error:
            if attempt == ATTEMPTS:
                raise StorageError(
                    f"{directory} keeps changing ({type(error).__name__}): stop the failover"
                    " controllers before you format it"
                ) from error


def _format(client: KazooClient, directory: str, acl: list[ACL], root: str, *, keep: bool) -> None:
    if root and client.exists(root) is None:
        # A misspelt chroot would be a separate election, so it is never created here.
        raise StorageError(
            f"ha.zookeeper.quorum ends with {root}, which does not exist in ZooKeeper:"
            f" correct it, or create that znode first (zkCli.sh create {root})"
        )
    names = directory.strip("/").split("/")
    parents = ["/" + "/".join(names[:end]) for end in range(root.count("/") + 1, len(names))]
    existing = [path for path in parents if client.exists(path) is not None]
    others = [path for path in existing if _needs_acl(client, path, acl)]

    steps = _Steps(client, acl)
    if client.exists(directory) is not None:
        if keep:
            return
        for path in _tree(client, directory, acl):
            steps.delete(path)
    for path in (*parents[len(existing) :], directory):
        steps.create(path)
    steps.commit()
    for path in others:
        client.set_acls(path, acl)


def _needs_acl(client: KazooClient, path: str, acl: list[ACL]) -> bool:
    """Returns whether the ACL has to be changed. Raises StorageError if we lack the right to do
    so."""
    try:
        found, stat = client.get_acls(path)
        if same_acl(_entries(found), _entries(acl)):
            return False
        client.set_acls(path, found, version=stat.aversion)
    except zk.NoAuthError as error:
        raise _refused(f"change the ACL of {path}", "a", path, acl) from error
    return True


def _refused(what: str, letter: str, znode: str, acl: list[ACL]) -> StorageError:
    missing = missing_right(letter, znode, _entries(acl))
    return StorageError(f"ZooKeeper refuses to {what}: {missing}. Nothing was changed")


def _entries(acl: Sequence[ACL]) -> list[ZnodeAclEntry]:
    return [ZnodeAclEntry(entry.id.scheme, entry.id.id, entry.perms) for entry in acl]


def _tree(client: KazooClient, path: str, acl: list[ACL]) -> list[str]:
    """Returns all znodes below `path`, then `path` itself."""
    try:
        names = client.get_children(path)
    except zk.NoAuthError as error:
        raise _refused(f"list {path}", "r", path, acl) from error
    return [found for name in names for found in _tree(client, f"{path}/{name}", acl)] + [path]


class _Steps:
    """A transaction that can report which right a failed part lacks."""

    def __init__(self, client: KazooClient, acl: list[ACL]) -> None:
        self._transaction = client.transaction()
        self._acl = acl
        self._needs: list[tuple[str, str]] = []
        """What each step does, and the letter of the right that it needs on the parent."""

    def delete(self, path: str) -> None:
        self._transaction.delete(path)
        self._needs.append((f"delete {path}", "d"))

    def create(self, path: str) -> None:
        self._transaction.create(path, b"", acl=self._acl)
        self._needs.append((f"create {path}", "c"))

    def commit(self) -> None:
        results: list[Any] = self._transaction.commit()
        for result, (what, letter) in zip(results, self._needs, strict=True):
            if isinstance(result, zk.NoAuthError):
                parent = what.partition(" ")[2].rpartition("/")[0] or "/"
                raise _refused(what, letter, parent, self._acl) from result
            if isinstance(result, Exception) and not isinstance(result, CONSEQUENCES):
                raise result
