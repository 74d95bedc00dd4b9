"""Driver. A client whose directory is an encryption zone, and who rolls its key and re-encrypts it.

Every file must have a key, and must keep it through retries and re-encryptions. Once a
re-encryption is complete, no file may have a key of an older version, and each re-encryption must
end after the faults are repaired (P14).
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from hdfsd.base.errors import HdfsdError, RemoteFault
from hdfsd.base.ports.key_provider import EncryptedKey, KmsUnreachable
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.query.zones import list_reencryptions
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import Message, encryption, hdfs
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.cluster import Cluster
from simulator.ports.key_provider import SimKeyProvider
from simulator.ports.randomness import SimDice
from simulator.workload import MODE, Client, OperationCounts

NAME = KEY = "zone"
ROOT = f"/{NAME}"
OPTIONS = {
    "dfs.namenode.reencrypt.batch.size": "2",
    "dfs.namenode.reencrypt.sleep.interval": "200ms",
    "dfs.namenode.edekcacheloader.initial.delay.ms": "50",
    "hadoop.security.kms.client.encrypted.key.cache.size": "6",
}


def unreliable_kms(dice: SimDice) -> SimKeyProvider:
    kms = SimKeyProvider(KEY)
    kms.delay_s = lambda: dice.pick((0.001, 0.001, 0.02, 0.2))
    kms.failure = lambda: KmsUnreachable("no answer") if dice.chance(0.05) else None
    return kms


class ZoneClient(Client):
    CRYPTO_VERSIONS = (hdfs.ENCRYPTION_ZONES,)

    def __init__(self, cluster: Cluster, kms: SimKeyProvider, counts: OperationCounts) -> None:
        super().__init__(cluster, NAME, counts, pause_ms=20)
        self._kms = kms
        self._has_zone = False
        self._secrets: dict[int, bytes] = {}
        """The decrypted key that the creator of each file got, by inode id."""

    async def step(self) -> None:
        if not self._has_zone:
            await self._create_zone()
            return
        choices: list[Callable[[], Awaitable[None]]] = [super().step] * 6
        await self._dice.pick([*choices, self._reencrypt, self._check_progress])()

    async def _finish(self) -> None:
        while self._has_zone and not await self._is_idle():  # noqa: ASYNC110 - no event
            await asyncio.sleep(0.1)

    async def _is_idle(self) -> bool:
        answer = await self._statuses()
        return answer is not None and all(s.state == encryption.COMPLETED for s in answer.statuses)

    async def _create_zone(self) -> None:
        await self._make_directory(ROOT)
        request = encryption.CreateEncryptionZoneRequestProto(src=ROOT, keyName=KEY)
        await self._attempt("createEncryptionZone", request)
        answer = await self._attempt("getEZForPath", encryption.GetEZForPathRequestProto(src=ROOT))
        if answer is not None and answer.HasField("zone"):
            self._has_zone = await self._make_directory(f"{ROOT}/a/b")

    async def _make_directory(self, path: str) -> bool:
        request = pb.MkdirsRequestProto(src=path, masked=MODE, createParent=True)
        return await self._attempt("mkdirs", request) is not None

    async def _reencrypt(self) -> None:
        action = encryption.CANCEL_REENCRYPT
        if self._dice.chance(0.85):
            action = encryption.START_REENCRYPT
            self._kms.roll(KEY)
        request = encryption.ReencryptEncryptionZoneRequestProto(action=action, zone=ROOT)
        await self._attempt("reencryptEncryptionZone", request)

    async def _check_progress(self) -> None:
        statuses = await self._statuses()
        request = pb.GetListingRequestProto(src=ROOT, startAfter=b"", needLocation=False)
        answer = await self._attempt("getListing", request)
        if statuses is not None and answer is not None:
            for status in answer.dirList.partialListing:
                if fault := self._fault_of(status, statuses):
                    self._report_wrong_answer("P14", f"{ROOT}/{status.path.decode()} {fault}")

    async def _statuses(self) -> Any:
        request = encryption.ListReencryptionStatusRequestProto(id=0)
        return await self._attempt("listReencryptionStatus", request)

    async def _attempt(self, method: str, request: Message) -> Any:
        """Makes a call that an earlier one with an unknown outcome may make fail."""
        try:
            return await self._proxy.call(method, request)
        except HdfsdError:
            return None

    def _new_path(self) -> str:
        """Returns a path in the zone's root or in one of two directories below it."""
        directory = self._dice.pick(("", "", "/a", "/a/b"))
        return f"{ROOT}{directory}/{super()._new_path().rpartition('/')[2]}"

    def _is_expected(self, fault: RemoteFault) -> bool:
        return isinstance(fault, KmsUnreachable) or "under re-encryption" in fault.message

    def _check_created(self, path: str, status: hdfs.HdfsFileStatusProto) -> None:
        if status.HasField("fileEncryptionInfo"):
            self._secrets[status.fileId] = self._secret_of(status)
        else:
            self._report_wrong_answer("P14", f"{path} was created without a key")

    def _secret_of(self, status: hdfs.HdfsFileStatusProto) -> bytes:
        info = status.fileEncryptionInfo
        return self._kms.file_key(EncryptedKey(KEY, info.ezKeyVersionName, info.iv, info.key))

    def _fault_of(
        self,
        status: hdfs.HdfsFileStatusProto,
        earlier: encryption.ListReencryptionStatusResponseProto,
    ) -> str:
        """Describes what is wrong with the key of a file; "" if nothing is."""
        if status.fileType != hdfs.HdfsFileStatusProto.IS_FILE:
            return ""
        if not status.HasField("fileEncryptionInfo"):
            return "has no key"
        secret, version = self._secret_of(status), status.fileEncryptionInfo.ezKeyVersionName
        if self._secrets.get(status.fileId, secret) != secret:
            return "has another key than at its creation"
        for done in earlier.statuses:
            is_whole = done.state == encryption.COMPLETED and not done.canceled
            if is_whole and _number(version) < _number(done.ezKeyVersionName):
                return f"has {version} after the re-encryption to {done.ezKeyVersionName}"
        return ""

    def missing(self, namespace: Namespace) -> list[str]:
        wrong = super().missing(namespace)
        statuses = list_reencryptions(namespace, 0, 1, None)
        for path in self.names.existing:
            status = query.file_status(namespace, None, path)
            if status is not None and (fault := self._fault_of(status, statuses)):
                wrong.append(f"{path} {fault}")
        return wrong


def _number(version_name: str) -> int:
    return int(version_name.rpartition("@")[2])
