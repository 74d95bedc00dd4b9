"""Driver. The requests that `hdfsd doctor` sends to daemons. Each has a time limit, and its error
becomes part of the answer. No request changes anything."""

from __future__ import annotations

import asyncio
import json
import posixpath
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from email.utils import parsedate_to_datetime
from functools import partial
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from hdfsd.base.config.configuration import Configuration, SetProperty
from hdfsd.base.config.keys import HIDDEN, KEYS, Effect, is_secret, listed_name
from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.base.config.web_addresses import TlsAddress, url_of, web_address
from hdfsd.base.errors import (
    ConnectFailed,
    CorruptData,
    DeadlineExceeded,
    FileNotFound,
    HdfsdError,
    HealthCheckFailed,
    InvariantBroken,
    IOFault,
    NoSuchMethod,
    NoSuchProtocol,
    RemoteFault,
    SaslFailed,
    StandbyError,
    XAttrNotFound,
)
from hdfsd.base.ids import Address
from hdfsd.base.paths import SNAPSHOT_DIRECTORY
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.snapshot_policy import POLICY_XATTR
from hdfsd.failover.calls import RpcClients, ServiceStatus
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.journal.rules.members import identity_in
from hdfsd.journal.rules.seats import Seating
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of
from hdfsd.protocol.wire.extension_ids import EXPLAIN
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs, qjournal, xattr
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, QJOURNAL_PROTOCOL
from hdfsd.tools.doctor.description import Contact, DataNodeRow, Page, Reply, StoredPolicy, answered

PAGE_BYTES_MAX = 1 << 26
"""The size limit of a page. It is large because Hadoop's NameNode lists all its DataNodes in
/jmx."""
UNUSED_BEAN = "Hadoop:service=NameNode,name=SnapshotInfo"
"""A bean that no rule needs, and that has megabytes in a cluster with many snapshots."""
QUOTED = frozenset({"DamagedFiles", "LastCrash", "LDAP", "user database"})
"""The attributes of web.metrics.private_attributes that findings quote."""
HTTP_OK = 200
NOT_SET = ("default", "core-default.xml", "hdfs-default.xml")
"""The sources of values that nobody has set."""


class _NotOk(HdfsdError):
    """The error that a web server answered, but not with the page."""


def trouble_of(error: HdfsdError) -> Reply[Any]:
    """Turns an error into a reply that classifies the daemon's state."""
    text = (error.message if isinstance(error, RemoteFault) else str(error)).partition("\n")[0]
    cause = cause_of(text)
    if isinstance(error, SaslFailed) or cause is not Cause.OTHER:
        # The daemon has accepted the connection, even if the error is that the KDC has not.
        return Reply(Contact.REFUSED, text, cause=cause)
    if isinstance(error, NoSuchProtocol):
        return Reply(Contact.FOREIGN, text)
    if isinstance(error, RemoteFault | _NotOk):
        return Reply(Contact.REFUSED, text)
    if isinstance(error, ConnectFailed):
        return Reply(Contact.UNREACHABLE, text)
    if isinstance(error, DeadlineExceeded):
        return Reply(Contact.SILENT, text)
    return Reply(Contact.FOREIGN, text)


@dataclass(frozen=True, slots=True)
class Questions:
    network: Network
    http: HttpClient
    dice: Dice
    clock: Clock
    user: str
    timeout_ms: int
    unknown_hosts: Collection[str] = ()
    """The hosts whose names did not resolve. They are not asked, because another lookup could
    exceed the time limit."""
    ask_with_tls: Callable[[Address, bytes], Awaitable[bytes]] | None = None
    """The function that sends a command to ZooKeeper's port for TLS, and returns the answer. It is
    None if this user can't read the controllers' stores."""

    async def _limited[T](self, address: Address, ask: Callable[[], Awaitable[T]]) -> Reply[T]:
        if address.host in self.unknown_hosts:
            return Reply(Contact.UNREACHABLE, f"{address.host} has no address")
        try:
            async with asyncio.timeout(self.timeout_ms / 1000):
                return answered(await ask())
        except TimeoutError:
            return Reply(Contact.SILENT, f"no answer in {self.timeout_ms} ms")
        except InvariantBroken:
            raise
        except HdfsdError as error:
            return trouble_of(error)
        except (KeyError, TypeError, ValueError) as error:
            return Reply(Contact.FOREIGN, f"the answer has an unexpected format: {error!r}")

    def _clients(self) -> RpcClients:
        return RpcClients(self.network, self.dice, self.user)

    async def _call[T](
        self, address: Address, protocol: str, calls: Callable[[RpcClient], Awaitable[T]]
    ) -> T:
        client = RpcClient(self.network, address, protocol, user=self.user, dice=self.dice)
        try:
            return await calls(client)
        finally:
            await client.close()

    # --- NameNodes and controllers ---

    async def status(self, address: Address) -> Reply[ServiceStatus]:
        service = self._clients().ha_service(address)
        try:
            return await self._limited(address, lambda: service.status(deadline_ms=self.timeout_ms))
        finally:
            await service.close()

    async def health(self, address: Address) -> Reply[None]:
        """Checks a NameNode's health. The reply is REFUSED only if the NameNode reports that it is
        unhealthy."""
        service = self._clients().ha_service(address)

        async def ask() -> None:
            try:
                await service.monitor_health(deadline_ms=self.timeout_ms)
            except HealthCheckFailed:
                raise
            except RemoteFault:
                return  # Only superusers may check the health, so this refusal is no fault.

        try:
            return await self._limited(address, ask)
        finally:
            await service.close()

    async def controller(self, address: Address) -> Reply[Mapping[str, Any]]:
        extensions = self._clients().extensions(address)

        async def ask() -> Mapping[str, Any]:
            try:
                found: Mapping[str, Any] = json.loads(
                    await extensions.call(EXPLAIN, deadline_ms=self.timeout_ms)
                )
                return found
            except NoSuchProtocol:
                return {}  # Hadoop's controllers do not have this protocol.

        try:
            return await self._limited(address, ask)
        finally:
            await extensions.close()

    async def login(self, address: Address) -> Reply[None]:
        """Makes a call that every user may make, to show whether a NameNode accepts the login."""

        async def ask(client: RpcClient) -> None:
            request = client_namenode.HAServiceStateRequestProto()
            # A standby leaves tokens to the active NameNode. An old NameNode refuses the method
            # only after it has accepted the login.
            with suppress(StandbyError, NoSuchMethod):
                await client.call("getHAServiceState", request, deadline_ms=self.timeout_ms)

        return await self._limited(address, lambda: self._call(address, CLIENT_PROTOCOL, ask))

    async def datanodes(self, address: Address) -> Reply[Sequence[DataNodeRow]]:
        async def ask(client: RpcClient) -> Sequence[DataNodeRow]:
            rows = []
            for kind in (client_namenode.LIVE, client_namenode.DEAD):
                request = client_namenode.GetDatanodeReportRequestProto(type=kind)
                found = await client.call("getDatanodeReport", request, deadline_ms=self.timeout_ms)
                rows += [(node, kind == client_namenode.DEAD) for node in found.di]
            storages = await client.call(
                "getDatanodeStorageReport",
                client_namenode.GetDatanodeStorageReportRequestProto(type=client_namenode.LIVE),
                deadline_ms=self.timeout_ms,
            )
            volumes = {
                report.datanodeInfo.id.datanodeUuid: tuple(
                    (storage.capacity, storage.remaining)
                    for storage in report.storageReports
                    if storage.capacity and not storage.failed
                )
                for report in storages.datanodeStorageReports
            }
            return [_row(node, is_dead, volumes) for node, is_dead in rows]

        return await self._limited(address, lambda: self._call(address, CLIENT_PROTOCOL, ask))

    async def snapshot_policies(self, address: Address) -> Reply[Sequence[StoredPolicy]]:
        """Reads the policies of `hdfsd snapshots`. The reply is REFUSED without a superuser."""
        key = xattr.XAttrProto(namespace="TRUSTED", name=POLICY_XATTR)

        async def ask(client: RpcClient) -> Sequence[StoredPolicy]:
            call = partial(client.call, deadline_ms=self.timeout_ms)
            request = client_namenode.GetSnapshottableDirListingRequestProto()
            listed = (await call("getSnapshottableDirListing", request)).snapshottableDirList
            paths = {
                posixpath.join(b"/", one.parent_fullpath, one.dirStatus.path).decode()
                for one in listed.snapshottableDirListing
            }
            found = []
            # An ordinary user gets only a part of the list, and no error. The root is therefore
            # always asked too, because the NameNode refuses its attribute to such a user.
            for path in sorted(paths | {"/"}):
                with suppress(XAttrNotFound, IOFault, FileNotFound):
                    wanted = xattr.GetXAttrsRequestProto(src=path, xAttrs=[key])
                    for one in (await call("getXAttrs", wanted)).xAttrs:
                        found.append(StoredPolicy(path, one.value, await _snapshots(call, path)))
            return [one for one in found if one.directory in paths]

        return await self._limited(address, lambda: self._call(address, CLIENT_PROTOCOL, ask))

    # --- JournalNodes ---

    async def journal(self, address: Address, journal_id: str) -> tuple[Reply[bool], Reply[Page]]:
        """Returns whether the journal is formatted, and the page of the JournalNode."""
        http: list[Address] = []

        async def ask(client: RpcClient) -> bool:
            jid = qjournal.JournalIdProto(identifier=journal_id)
            found = await client.call(
                "isFormatted",
                qjournal.IsFormattedRequestProto(jid=jid),
                deadline_ms=self.timeout_ms,
            )
            if found.isFormatted:
                state = await client.call(
                    "getJournalState",
                    qjournal.GetJournalStateRequestProto(jid=jid),
                    deadline_ms=self.timeout_ms,
                )
                url = urlsplit(state.fromURL)
                port = url.port or state.httpPort
                http.append(web_address(address.host, port, tls=url.scheme == "https"))
            return bool(found.isFormatted)

        formatted = await self._limited(
            address, lambda: self._call(address, QJOURNAL_PROTOCOL, ask)
        )
        return formatted, await self.page(http[0]) if http else Reply()

    async def seating(self, journal: JournalAddress) -> Seating:
        """Finds the JournalNodes behind a shared name."""
        return await SeatSearch(journal, self.network, self.dice, self.user, self.timeout_ms).run()

    async def journal_identity(self, address: Address, journal_id: str) -> Reply[str]:
        async def ask(client: RpcClient) -> str:
            request = qjournal.IsFormattedRequestProto(jid={"identifier": journal_id})
            answer = await client.call("isFormatted", request, deadline_ms=self.timeout_ms)
            return identity_in(answer) or client.peer

        return await self._limited(address, lambda: self._call(address, QJOURNAL_PROTOCOL, ask))

    # --- ZooKeeper ---

    async def zookeeper(self, address: Address, *, tls: bool) -> Reply[str]:
        """Returns a ZooKeeper server's mode, or "" if it does not serve. With TLS but without its
        stores, only the connection is tested."""

        async def ask() -> str:
            if tls and self.ask_with_tls is not None:
                answer = await self.ask_with_tls(address, b"srvr")
            else:
                wire = await self.network.connect(address, _Words, deadline_ms=self.timeout_ms)
                try:
                    if tls:
                        return "unknown"
                    wire.transport.write(b"srvr")
                    answer = await wire.ended
                finally:
                    wire.transport.abort()
            text = answer.decode(errors="replace")
            if "not currently serving" in text:
                return ""
            if "Zookeeper version" not in text and "whitelist" not in text:
                raise CorruptData(str(address), None, "not a ZooKeeper server")
            return text.partition("Mode: ")[2].partition("\n")[0] or "unknown"

        return await self._limited(address, ask)

    # --- web pages ---

    async def page(self, address: Address) -> Reply[Page]:
        """Reads /jmx. If the page withholds a text that a rule quotes, it is read again with a
        login, which helps if the user is an administrator."""

        async def ask(**login: str) -> Page:
            asked_ms = self.clock.wall_ms()
            data, headers, answered_ms = await self._get(
                f"{url_of(address)}/jmx", "*/*", without=UNUSED_BEAN, **login
            )
            beans = {str(bean["name"]): bean for bean in data["beans"]}
            return Page(beans, _clock_ahead(headers.get("date"), asked_ms, answered_ms))

        reply = await self._limited(address, ask)
        beans = reply.value.beans.values() if reply.value else ()
        if all(QUOTED.isdisjoint(bean.get("Withheld", ())) for bean in beans):
            return reply
        whole = await self._limited(address, partial(ask, login="true"))
        return whole if whole.value else reply

    async def settings(self, address: Address, own: Configuration) -> Reply[Configuration]:
        """Reads /conf. A hidden value that rules may need is taken from the `own` configuration.
        If that lacks it, the reply is REFUSED, because rules would assume the key's default."""

        async def ask() -> Configuration:
            # Hadoop 2 reads the format from the query, and Hadoop 3 from the header.
            data, _, _ = await self._get(
                f"{url_of(address)}/conf", "application/json", format="json"
            )
            entries = {}
            for row in data["properties"]:
                key, value, source = str(row["key"]), str(row["value"]), str(row.get("resource"))
                if source in NOT_SET or (value == HIDDEN and not _may_be_needed(key)):
                    continue
                if value == HIDDEN:
                    if own.source(key) == "default":
                        raise _NotOk(f"{url_of(address)}/conf hides the value of {key}")
                    value = own.get(key) or ""
                entries[key] = SetProperty(value, bool(row.get("isFinal")), source)
            return Configuration(entries)

        return await self._limited(address, ask)

    async def errors(self, address: Address) -> Reply[Sequence[tuple[int, str]]]:
        async def ask() -> Sequence[tuple[int, str]]:
            data, _, _ = await self._get(f"{url_of(address)}/lastErrors", "*/*")
            return [(int(row["last_ms"]), str(row["message"])) for row in data["errors"]]

        return await self._limited(address, ask)

    async def stop_impact(
        self, address: Address, stopping: Collection[str], doubted: Collection[str]
    ) -> Reply[Mapping[str, Any]]:
        """Reads the page of web.namenode.stop_page, which Hadoop's NameNodes do not have."""

        async def ask() -> Mapping[str, Any]:
            lists = {"stopping": ",".join(stopping), "doubted": ",".join(doubted)}
            data, _, _ = await self._get(f"{url_of(address)}/stopImpact", "*/*", **lists)
            return {key: data[key] for key in ("blocks", "journals", "state", "safe_mode", "txid")}

        return await self._limited(address, ask)

    async def _get(self, url: str, accept: str, **query: str) -> tuple[Any, Mapping[str, str], int]:
        """Returns the JSON of a page, its headers, and the time at which they arrived."""
        query["user.name"] = self.user  # The page may be for administrators.
        reply = await self.http.request(
            "GET",
            f"{url}?{urlencode(query, quote_via=quote)}",
            headers={"Accept": accept},
            connect_ms=self.timeout_ms,
            read_ms=self.timeout_ms,
        )
        answered_ms, data = self.clock.wall_ms(), bytearray()
        try:
            if reply.status != HTTP_OK:
                raise _NotOk(f"{url}: HTTP {reply.status} {reply.reason}")
            async for chunk in reply.chunks():
                data += chunk
                if len(data) > PAGE_BYTES_MAX:
                    raise _NotOk(f"{url}: longer than {PAGE_BYTES_MAX} bytes")
        finally:
            await reply.close()
        try:
            return json.loads(data), reply.headers, answered_ms
        except ValueError as error:
            raise CorruptData(url, None, f"not JSON: {error}") from error


def _may_be_needed(key: str) -> bool:
    name = listed_name(key) or ""
    is_of_namenodes = name.startswith(("dfs.namenode.", "dfs.ha.", "dfs.hosts"))
    return is_of_namenodes and KEYS[name].effect is Effect.OBEYED and not is_secret(key)


async def _snapshots(call: Callable[[str, Message], Awaitable[Any]], directory: str) -> list[str]:
    path, names = posixpath.join(directory, SNAPSHOT_DIRECTORY), [b""]
    while True:
        request = client_namenode.GetListingRequestProto(
            src=path, startAfter=names[-1], needLocation=False
        )
        page = (await call("getListing", request)).dirList
        names += [entry.path for entry in page.partialListing]
        if not page.remainingEntries:
            return [name.decode(errors="replace") for name in names[1:]]


def _row(
    node: hdfs.DatanodeInfoProto, is_dead: bool, volumes: Mapping[str, Sequence[tuple[int, int]]]
) -> DataNodeRow:
    return DataNodeRow(
        name=f"{node.id.ipAddr}:{node.id.xferPort}",
        # With TLS the host name is used, because certificates are issued for names.
        http=Address(node.id.ipAddr, node.id.infoPort)
        if node.id.infoPort or not node.id.infoSecurePort
        else TlsAddress(node.id.hostName, node.id.infoSecurePort),
        host=node.id.hostName,
        state=hdfs.DatanodeInfoProto.AdminState.Name(node.adminState),
        is_dead=is_dead,
        heard_ms=node.lastUpdate,
        volumes=volumes.get(node.id.datanodeUuid, ()),
        rack=node.location,
    )


def _clock_ahead(date: str | None, asked_ms: int, answered_ms: int) -> tuple[int, int] | None:
    """Returns the bounds of how far a server's clock is ahead. The Date header has whole seconds,
    so the clock may be up to a second later than the header."""
    if date is None:
        return None
    try:
        there_ms = int(parsedate_to_datetime(date).timestamp() * 1000)
    except ValueError:
        return None
    return there_ms - answered_ms, there_ms + 1000 - asked_ms


class _Words(asyncio.Protocol):
    """A protocol that collects a server's output until the server closes the connection."""

    transport: asyncio.Transport

    def __init__(self) -> None:
        self.ended: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self._data = bytearray()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = transport  # type: ignore[assignment]

    def data_received(self, data: bytes) -> None:
        self._data += data

    def connection_lost(self, error: Exception | None) -> None:
        if not self.ended.done():
            self.ended.set_result(bytes(self._data))
