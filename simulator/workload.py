"""Driver. Clients that change names through the production proxy, and check every answer.

Each client has its own directory, which no other client changes, so earlier answers determine the
later ones. An operation ends with a known result (done or refused) or an unknown one. In the second
case its paths are unknown until a read shows that it was done; later reads must agree with that.
The known state makes the check of P4 strict: a call that is executed twice, or whose answer is lost
in a failover, gets a wrong answer.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

from hdfsd.base.config.proxy_providers import ProxyProvider, Search
from hdfsd.base.errors import (
    HdfsdError,
    LinkError,
    PeerError,
    RemoteFault,
    RetriableError,
    SafeModeFault,
    StandbyError,
)
from hdfsd.base.ids import Address
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.calling.retry import Backoff
from hdfsd.protocol.wire.messages import Message, acl, hdfs
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from simulator.cluster import RPC_PORT, USER, Cluster
from simulator.drawn_sizes import some_choices
from simulator.ports.network import SimHost
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process
from simulator.snapshot_checks import SnapshotChecker

TIMEOUT_MS = 2_000
BACKOFF = Backoff(base_ms=100, max_ms=800, attempts_max=12)
MODE = acl.FsPermissionProto(perm=0o755)
CREATE = pb.CREATE

Operation = Callable[[], Awaitable[None]]


@dataclass(slots=True)
class OperationCounts:
    """The results of operations, over all clients."""

    known: int = 0
    unknown: int = 0
    stale: int = 0
    """The number of wrong answers from a NameNode that had already been replaced."""
    observed: int = 0
    """The number of reads that an observer answered."""
    newest_epoch_s: float = 0.0
    """When the newest epoch in which a write was acknowledged began."""


@dataclass(slots=True)
class KnownPaths:
    """One client's knowledge of its directory."""

    existing: dict[str, bool] = field(default_factory=dict)
    """The paths that exist, each with whether it is a directory."""
    removed: dict[str, None] = field(default_factory=dict)
    unknown: dict[str, bool] = field(default_factory=dict)
    """The paths of operations with an unknown result, each with whether it exists if the operation
    was done."""

    def mark_unknown(self, path: str, *, exists: bool) -> None:
        self.existing.pop(path, None)
        self.removed.pop(path, None)
        if path:
            self.unknown[path] = exists

    def seen(self, path: str, *, exists: bool, is_dir: bool) -> None:
        """Resolves an unknown path if a read shows that the operation was done."""
        if self.unknown[path] is not exists:
            return
        del self.unknown[path]
        if exists:
            self.existing[path] = is_dir
        else:
            self.removed[path] = None


class AnyClient(Protocol):
    """The methods that a run needs of each of its clients."""

    async def run(self, process: Process) -> None: ...
    def stop(self) -> None: ...
    def missing(self, namespace: Namespace) -> list[str]: ...


class Client:
    """One client, which runs one operation at a time."""

    CRYPTO_VERSIONS: tuple[hdfs.CryptoProtocolVersionProto, ...] = ()

    def __init__(
        self,
        cluster: Cluster,
        name: str,
        counts: OperationCounts,
        *,
        pause_ms: float,
        snapshots: bool = False,
        in_bursts: bool = False,
    ) -> None:
        """With `in_bursts`, operations begin at multiples of the pause, so that the calls of
        several clients arrive together."""
        self._in_bursts = in_bursts
        self._cluster = cluster
        self._name = name
        self._counts = counts
        self._pause_ms = pause_ms
        self._next = 0
        self._stopping = False
        self.names = KnownPaths()
        self.snapshot_checker = (
            SnapshotChecker(f"/{name}", self._call, self._report_wrong_answer)
            if snapshots
            else None
        )
        self._proxy: NameNodeProxy
        self._observers: list[RpcClient] = []
        self._dice: SimDice
        self._kinds: list[Operation] = []
        """The operations that this client has drawn. It leaves out the others."""

    def stop(self) -> None:
        """Stops after the current operation."""
        self._stopping = True

    async def run(self, process: Process) -> None:
        self._dice = process.dice.fork("operations")
        self._kinds = some_choices(self._operations(), process.dice.fork("kinds"))
        self._proxy = proxy_of(self._cluster, process)
        self._observers = [
            RpcClient(
                process.network,
                Address(name, RPC_PORT),
                CLIENT_PROTOCOL,
                user=USER,
                dice=process.dice,
            )
            for name in self._cluster.layout.observers
        ]
        while not self._stopping:
            await self.step()
            await asyncio.sleep(self._next_pause_ms() / 1000)
        await self._finish()
        await self._proxy.close()
        for observer in self._observers:
            await observer.close()

    def _next_pause_ms(self) -> float:
        if self._in_bursts:
            return self._pause_ms - self._cluster.world.loop.time() * 1000 % self._pause_ms
        return self._pause_ms * 2 * self._dice.fraction()

    async def _finish(self) -> None:
        """Waits for work that this client has left to the cluster."""

    def _is_expected(self, fault: RemoteFault) -> bool:
        """Returns whether a correct NameNode may refuse a call of this client in this way."""
        return False

    def _check_created(self, path: str, status: hdfs.HdfsFileStatusProto) -> None:
        """Checks the reply to a create."""

    def _operations(self) -> list[Operation]:
        """Returns all operations, each as often as it should be chosen."""
        changes = [self._mkdirs, *(self._create, self._rename) * 2, self._delete]
        checks = [self._check_existing, self._check_removed, self._check_unknown]
        return [*changes, *checks]

    async def step(self) -> None:
        """Runs one operation, drawn by its weight among the possible ones. The seed has decided
        on observers and snapshots, so their operations are never left out."""
        needs: dict[Operation, object] = {
            **dict.fromkeys(
                (self._delete, self._rename, self._check_existing), self.names.existing
            ),
            self._check_removed: self.names.removed,
            self._check_unknown: self.names.unknown,
        }
        choices = [one for one in self._kinds if needs.get(one, True)]
        if not self.names.existing:
            choices += [self._create]
        if self._observers and self.names.existing and self._proxy.state_id is not None:
            choices += [self._check_observer]
        if self.snapshot_checker is not None and self.names.existing:
            choices += [self._change_snapshots, self._check_snapshot]
        await self._dice.pick(choices or [self._check_existing])()

    # --- operations ---

    async def _mkdirs(self) -> None:
        path = self._new_path()
        request = pb.MkdirsRequestProto(src=path, masked=MODE, createParent=True)
        answer = await self._call("mkdirs", request, creates=path)
        if answer is not None:
            self.names.existing[path] = True

    async def _create(self) -> None:
        path = self._new_path()
        request = pb.CreateRequestProto(
            src=path,
            masked=MODE,
            clientName=self._name,
            createFlag=CREATE,
            createParent=True,
            replication=3,
            blockSize=1 << 20,
            cryptoProtocolVersion=self.CRYPTO_VERSIONS,
        )
        answer = await self._call("create", request, creates=path)
        if answer is None:
            return
        self.names.existing[path] = False
        self._check_created(path, answer.fs)
        await self._call("complete", pb.CompleteRequestProto(src=path, clientName=self._name))

    async def _delete(self) -> None:
        path = self._known_path()
        request = pb.DeleteRequestProto(src=path, recursive=True)
        answer = await self._call("delete", request, removes=path)
        if answer is None:
            return
        if not answer.result:
            self._report_wrong_answer("P4", f"delete of {path}, which is there, answers false")
            self.names.mark_unknown(path, exists=False)
            return
        del self.names.existing[path]
        self.names.removed[path] = None

    async def _rename(self) -> None:
        source, target = self._known_path(), self._new_path()
        if self._dice.chance(0.5):
            request = pb.Rename2RequestProto(src=source, dst=target, overwriteDest=False)
            answer = await self._call("rename2", request, creates=target, removes=source)
        else:
            old = pb.RenameRequestProto(src=source, dst=target)
            answer = await self._call("rename", old, creates=target, removes=source)
            if answer is not None and not answer.result:
                self._report_wrong_answer("P4", f"rename of {source} to {target} answers false")
                self.names.mark_unknown(source, exists=False)
                self.names.mark_unknown(target, exists=True)
                return
        if answer is None:
            return
        self.names.existing[target] = self.names.existing.pop(source)
        self.names.removed[source] = None

    async def _check_existing(self) -> None:
        path = self._known_path()
        answer = await self._read(path)
        if answer is not None and not answer.HasField("fs"):
            self._report_wrong_answer("P1", f"{path} was acknowledged and is not there")

    async def _check_removed(self) -> None:
        path = self._dice.pick(list(self.names.removed))
        answer = await self._read(path)
        if answer is not None and answer.HasField("fs"):
            self._report_wrong_answer("P1", f"{path} is there though its removal was acknowledged")

    async def _check_unknown(self) -> None:
        path = self._dice.pick(list(self.names.unknown))
        answer = await self._read(path)
        if answer is not None:
            is_dir = answer.fs.fileType == hdfs.HdfsFileStatusProto.IS_DIR
            self.names.seen(path, exists=answer.HasField("fs"), is_dir=is_dir)

    async def _check_observer(self) -> None:
        """Checks that an observer shows what this client knows (F5). The request carries the txid
        that the observer must have reached."""
        path = self._known_path()
        observer = self._dice.pick(self._observers)
        observer.state_id = self._proxy.state_id
        request = pb.GetFileInfoRequestProto(src=path)
        try:
            answer = await observer.call("getFileInfo", request, deadline_ms=TIMEOUT_MS)
        except HdfsdError:
            # The node is not an observer now, is behind, or can't be reached.
            self._counts.unknown += 1
            return
        self._counts.observed += 1
        if not answer.HasField("fs"):
            what = f"{observer.address.host} lacks {path}, from txid {observer.state_id} or before"
            self._cluster.checker.report_violation("F5", what)

    async def _change_snapshots(self) -> None:
        assert self.snapshot_checker is not None
        await self.snapshot_checker.change(self.names.existing, self._dice)

    async def _check_snapshot(self) -> None:
        assert self.snapshot_checker is not None
        await self.snapshot_checker.check(self._dice)

    # --- checks ---

    async def _read(self, path: str) -> Any:
        """Reads a path. No NameNode may answer if a successor had acknowledged a write of any
        client before the read began (P2)."""
        checker, newest_s = self._cluster.checker, self._counts.newest_epoch_s
        answer = await self._call("getFileInfo", pb.GetFileInfoRequestProto(src=path))
        host = self._answering_host
        if answer is not None and checker.granted_s.get(host.ip, newest_s) < newest_s:
            what = f"{host.name} answers a read after its successor has acknowledged a write"
            checker.report_violation("P2", what)
        return answer

    async def _call(
        self, method: str, request: Message, *, creates: str = "", removes: str = ""
    ) -> Any:
        """Makes a call. Returns the answer, or None if the call was refused or its outcome is
        unknown."""
        granted_s = dict(self._cluster.checker.granted_s)
        try:
            answer = await self._proxy.call(method, request)
        except LinkError, PeerError, StandbyError, RetriableError, SafeModeFault:
            self._counts.unknown += 1
        except RemoteFault as fault:
            if not self._is_expected(fault):
                what = f"{method} of {removes or creates} is refused: {fault}"
                self._report_wrong_answer("P4", what)
        else:
            self._counts.known += 1
            if creates or removes:
                epoch_s = granted_s.get(self._answering_host.ip, 0.0)
                self._counts.newest_epoch_s = max(self._counts.newest_epoch_s, epoch_s)
            return answer
        self.names.mark_unknown(creates, exists=True)
        self.names.mark_unknown(removes, exists=False)
        return None

    @property
    def _answering_host(self) -> SimHost:
        """The machine that answered last."""
        host = self._cluster.world.fabric.resolve(self._proxy.address.host)
        assert host is not None
        return host

    def _report_wrong_answer(self, invariant: str, what: str) -> None:
        host, checker = self._answering_host, self._cluster.checker
        what = f"{self._name} got a wrong answer from {host.name}: {what}"
        checker.report_violation(invariant, what)
        self._counts.stale += checker.writer != host.ip

    def _new_path(self) -> str:
        self._next += 1
        return f"/{self._name}/{self._next}"

    def _known_path(self) -> str:
        return self._dice.pick(list(self.names.existing))

    # --- the final check ---

    def missing(self, namespace: Namespace) -> list[str]:
        """Returns the acknowledged changes that this namespace does not show."""
        wrong = []
        for path in self.names.existing:
            if namespace.lookup(path) < 0:
                wrong.append(f"{path} is lost")
        for path in self.names.removed:
            if namespace.lookup(path) >= 0:
                wrong.append(f"{path} has come back")
        return wrong + (
            self.snapshot_checker.missing(namespace) if self.snapshot_checker is not None else []
        )


def proxy_of(
    cluster: Cluster,
    process: Process,
    *,
    backoff: Backoff = BACKOFF,
    timeout_ms: int = TIMEOUT_MS,
    search: Search = Search.IN_TURN,
    silence_ms: int = 0,
) -> NameNodeProxy:
    """Returns a proxy for the NameNodes, as a client of the cluster uses it."""
    return NameNodeProxy(
        cluster.addresses(),
        network=process.network,
        dice=process.dice,
        user=USER,
        backoff=backoff,
        timeout_ms=timeout_ms,
        provider=ProxyProvider(search),
        silence_ms=silence_ms,
    )


async def first_write(cluster: Cluster, process: Process, path: str) -> None:
    """Tries until a new directory has been created."""
    proxy = proxy_of(cluster, process)
    while True:
        try:
            await proxy.call(
                "mkdirs", pb.MkdirsRequestProto(src=path, masked=MODE, createParent=True)
            )
        except HdfsdError:
            await asyncio.sleep(0.2)
        else:
            await proxy.close()
            return
