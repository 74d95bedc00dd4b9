"""A NameNode's handlers with a simulated KMS, and a namespace with zones for tests of cores."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Coroutine
from itertools import count
from typing import Any

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.background.file_keys import FileKeys
from hdfsd.namenode.background.reencrypter import Reencrypter
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate.zones import create_zone
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import acl, client_namenode, encryption, hdfs
from simulator.ports.key_provider import SimKeyProvider
from simulator.ports.world import SimWorld
from tests.support.fakes.small_namenode import FrameLog, HandlerRig

ADMIN = Principal("hdfs", is_superuser=True)
REQUEST = mutate.RequestInfo(ADMIN, 1000)
MODE = acl.FsPermissionProto(perm=0o777)
AES = "AES/CTR/NoPadding"


class Tree:
    """A namespace with the zones /z (key k), /z/nested (key n) and /other (key k), and the
    directory /plain."""

    def __init__(self) -> None:
        self.ns = Namespace(Limits(), Permission("hdfs", "supergroup", 0o755), 0)
        self.ops: list[EditOp] = []
        self.mkdirs("/plain")
        for path, key in (("/z", "k"), ("/z/nested", "n"), ("/other", "k")):
            self.zone(path, key)

    def commit(self, ops: Any) -> None:
        for op in ops:
            apply(self.ns, op)
            self.ops.append(op)

    def mkdirs(self, path: str) -> None:
        self.commit(mutate.mkdirs(self.ns, REQUEST, path, 0o777, True))

    def zone(self, path: str, key: str) -> None:
        self.mkdirs(path)
        self.commit(create_zone(self.ns, REQUEST, path, key, AES))

    def create(self, *paths: str, **changes: Any) -> None:
        """Creates and closes files whose keys have version 0 and their path as material."""
        for path in paths:
            new = mutate.NewFile(path, 0o666, "c", "host", 1, True, 1, 1 << 20)._replace(
                crypto_versions=[hdfs.ENCRYPTION_ZONES],
                take_key=lambda name, path=path: EncryptedKey(  # type: ignore[misc]
                    name, f"{name}@0", bytes(16), path.encode()
                ),
            )
            no_blocks: Any = None
            self.commit(mutate.create(self.ns, REQUEST, new._replace(**changes), no_blocks).ops)
            file = mutate.check_lease(self.ns, path, "c")
            self.commit(mutate.close(self.ns, REQUEST, file, None))

    def rename(self, source: str, target: str) -> None:
        self.commit(mutate.rename(self.ns, REQUEST, source, target, overwrite=False))

    def delete(self, path: str) -> None:
        self.commit(mutate.delete(self.ns, REQUEST, path, True))

    def status(self, path: str) -> hdfs.HdfsFileStatusProto:
        found = query.file_status(self.ns, ADMIN, path)
        assert found is not None, path
        return found


class _DurableLog(FrameLog):
    @property
    def durable_txid(self) -> int:
        return self.last_txid


class ZoneRig(HandlerRig):
    """A NameNode whose background work for zones runs while it is active."""

    def __init__(self, kms: SimKeyProvider | None, *, active: bool = True, **keys: str) -> None:
        super().__init__(active=False, **keys)
        provider = None if kms is None else lambda: kms
        self.keys = FileKeys(self.state, self.clock, self.settings.zones, provider)
        self.reencrypter = Reencrypter(self.state, self.clock, self.keys)
        self.serve_with(file_keys=self.keys, reencrypter=self.reencrypter)
        self._call_ids = count(100)
        self._tasks: list[asyncio.Task[None]] = []
        if active:
            self.activate()

    def activate(self) -> None:
        super().activate()
        self.state.log = self.log = _DurableLog(self.state.applied_txid)
        self._tasks = [asyncio.create_task(w.run()) for w in (self.keys, self.reencrypter)]

    async def step_down(self) -> None:
        self.state.ha_state, self.state.log = type(self.state.ha_state).STANDBY, None
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def does(self, handler: str, request: Any, user: str = "hdfs", **about: Any) -> Any:
        answer = self.ask(handler, request, user, **{"call_id": next(self._call_ids), **about})
        return await answer if inspect.isawaitable(answer) else answer

    async def mkdirs(self, path: str) -> None:
        request = client_namenode.MkdirsRequestProto(src=path, masked=MODE, createParent=True)
        await self.does("mkdirs", request)

    async def zone(self, path: str, key: str = "k", **about: Any) -> None:
        await self.mkdirs(path)
        request = encryption.CreateEncryptionZoneRequestProto(src=path, keyName=key)
        await self.does("create_encryption_zone", request, **about)

    async def create(self, path: str, **about: Any) -> Any:
        request = client_namenode.CreateRequestProto(
            src=path,
            masked=MODE,
            clientName="c",
            createFlag=1,
            createParent=True,
            replication=1,
            blockSize=1 << 20,
            cryptoProtocolVersion=[hdfs.ENCRYPTION_ZONES],
        )
        return (await self.does("create", request, **about)).fs

    async def reencrypt(self, path: str, *, cancel: bool = False, **about: Any) -> None:
        action = encryption.CANCEL_REENCRYPT if cancel else encryption.START_REENCRYPT
        request = encryption.ReencryptEncryptionZoneRequestProto(action=action, zone=path)
        await self.does("reencrypt_encryption_zone", request, **about)

    def progress(self) -> Any:
        request = encryption.ListReencryptionStatusRequestProto(id=0)
        return self.ask("list_reencryption_status", request).statuses[0]

    def info(self, path: str) -> Any:
        request = client_namenode.GetFileInfoRequestProto(src=path)
        return self.ask("get_file_info", request).fs.fileEncryptionInfo


def play(
    story: Callable[[ZoneRig, SimKeyProvider], Coroutine[Any, Any, None]], **keys: str
) -> None:
    """Runs a story on virtual time, with an active NameNode and a KMS that has the keys k and n."""

    async def run() -> None:
        kms = SimKeyProvider("k", "n")
        rig = ZoneRig(kms, **keys)  # type: ignore[arg-type]
        try:
            await story(rig, kms)
        finally:
            await rig.step_down()

    SimWorld("zones").run(run())
