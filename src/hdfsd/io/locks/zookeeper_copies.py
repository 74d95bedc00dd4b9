"""Adapter. Compares one server's copy of the election's znodes with the leader's, and repairs them.

A server whose newest snapshot is damaged silently starts from an older one, and ZooKeeper never
notices the difference. Each server answers reads from its own copy. The leader checks a transaction
against its copy, and then every server applies those steps that fit its own. A transaction
therefore shows what the leader has, and one that creates and deletes a znode removes it everywhere.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from contextlib import suppress

from kazoo import exceptions as zk
from kazoo.client import TransactionRequest
from kazoo.security import ACL

from hdfsd.base.errors import StorageError
from hdfsd.base.ports.coordination import ElectionCopy
from hdfsd.io.zookeeper.closing import OwnedZnodes, to_kazoo
from hdfsd.io.zookeeper.session import ZooKeeperSession, committed

LOCK_NAME = "ActiveStandbyElectorLock"
BREADCRUMB_NAME = "ActiveBreadCrumb"
_MEMBER = re.compile(r"^server\.\d+=(?!0\.0\.0\.0:|\[[0:]+\])[^;\s]+", re.MULTILINE)
"""A line of /zookeeper/config, unless it has a wildcard, which any ensemble may have."""


class ElectionZnodes(ZooKeeperSession):
    """A session that knows the znodes of one election."""

    _directory: str
    _acl: Sequence[ACL]
    _owned: OwnedZnodes | None = None

    @property
    def _own_acl(self) -> Sequence[ACL]:
        """The ACL of the election's own znodes, which a secure site closes by default."""
        return self._acl if self._owned is None else to_kazoo(self._owned.acl)

    @property
    def _lock_path(self) -> str:
        return f"{self._directory}/{LOCK_NAME}"

    @property
    def _breadcrumb_path(self) -> str:
        return f"{self._directory}/{BREADCRUMB_NAME}"

    async def _read_copy(self) -> ElectionCopy:
        """Reads the copy of the server that this session is connected to."""
        stats = [
            await self._ask("exists_async", path)
            for path in (self._directory, self._lock_path, self._breadcrumb_path)
        ]
        directory, lock, breadcrumb = (stat.mzxid if stat else 0 for stat in stats)
        config = b""
        with suppress(zk.NoNodeError, StorageError):
            config = (await self._ask("get_async", "/zookeeper/config"))[0] or b""
        # A server that runs alone lists no members, so its address stands for its ensemble.
        members = _MEMBER.findall(config.decode(errors="replace"))
        alone = str(self._connected().handler.server)
        return ElectionCopy(frozenset(members or [alone]), directory > 0, lock, breadcrumb)

    async def _leader_has(self, path: str) -> bool:
        transaction = self._connected().transaction()
        transaction.check(path, -1)
        try:
            await self._commit(transaction, path, "r")
        except zk.NoNodeError:
            return False
        return True

    async def _remove_stale_lock(self) -> None:
        """Deletes a lock that exists only in the outdated copy of a follower, where no end of a
        session would ever delete it. If the leader has a lock too, nothing is deleted."""
        transaction = self._connected().transaction()
        self._add_removal(transaction, self._lock_path)
        with suppress(zk.NodeExistsError, zk.NoNodeError, StorageError):
            await self._commit(transaction, self._lock_path, "d")

    async def rebuild(self, breadcrumb: bytes) -> None:
        names = self._directory.strip("/").split("/")
        paths = ["/" + "/".join(names[: end + 1]) for end in range(len(names))]
        # Only the leader knows which ancestors are missing. Those that exist keep their ACLs.
        for first in reversed(range(len(paths))):
            transaction = self._connected().transaction()
            for path in paths[first:]:
                transaction.create(path, acl=self._own_acl if path == paths[-1] else self._acl)
            self._add_removal(transaction, self._lock_path)
            self._add_removal(transaction, self._breadcrumb_path)
            transaction.create(self._breadcrumb_path, breadcrumb, acl=self._own_acl)
            with suppress(zk.NoNodeError):
                with suppress(zk.NodeExistsError):
                    await self._commit(transaction, paths[first], "c")
                return

    def _add_removal(self, transaction: TransactionRequest, path: str) -> None:
        transaction.create(path, acl=self._acl)
        transaction.delete(path)

    async def _commit(self, transaction: TransactionRequest, path: str, right: str) -> None:
        await self._translated(asyncio.ensure_future(committed(transaction)), path, right)
