"""Adapter. Asks the daemons of a running cluster for their state, over RPC."""

from __future__ import annotations

import asyncio
import itertools
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress

from hdfsd.base.errors import HdfsdError, LinkError, RemoteFault, RetriableError, StandbyError
from hdfsd.base.ids import Address
from hdfsd.base.ports.login import Login
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.site import current_user
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import (
    acl,
    client_namenode,
    erasure_coding,
    ha_service,
    hdfs,
    qjournal,
)
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, HA_SERVICE_PROTOCOL, QJOURNAL_PROTOCOL
from hdfsd.testing.minicluster.credentials import namenode_login
from hdfsd.testing.minicluster.layout import NAMESERVICE, ClusterPlan

CALL_MS = 1_000
CHANGE_MS = 60_000
POLL_S = 0.01
_UNASSIGNED_ID = (1 << 32) - 1
"""The id that Hadoop's client gives to a new policy: -1, without a sign."""


async def namenode_state(address: Address, login: Login | None = None) -> str:
    """Returns `active`, `standby`, `observer` or `initializing`; or `unreachable` if the NameNode
    does not answer."""
    client = client_of(address, HA_SERVICE_PROTOCOL, login)
    try:
        request = ha_service.GetServiceStatusRequestProto()
        response = await client.call("getServiceStatus", request, deadline_ms=CALL_MS)
        return str(ha_service.HAServiceStateProto.Name(response.state)).lower()
    except HdfsdError:
        return "unreachable"
    finally:
        await client.close()


async def journalnode_state(
    address: Address, login: Login | None = None, journals: Sequence[str] = (NAMESERVICE,)
) -> str:
    """Returns `running`; or `failed` if the JournalNode can't open one of the journals, or
    `unreachable` if it does not answer."""
    client = client_of(address, QJOURNAL_PROTOCOL, login)
    try:
        for name in journals:
            request = qjournal.IsFormattedRequestProto(jid=qjournal.JournalIdProto(identifier=name))
            await client.call("isFormatted", request, deadline_ms=CALL_MS)
    except RemoteFault:
        return "failed"
    except HdfsdError:
        return "unreachable"
    finally:
        await client.close()
    return "running"


async def states_of(
    namenodes: Sequence[Address],
    journalnodes: Sequence[Address],
    login: Login | None = None,
    journals: Sequence[str] = (NAMESERVICE,),
) -> list[str]:
    """Returns the states of several daemons, which are asked at the same time; NameNodes come
    first."""
    requested = [namenode_state(address, login) for address in namenodes]
    requested += [journalnode_state(address, login, journals) for address in journalnodes]
    return list(await asyncio.gather(*requested))


async def wait_for_first_write(
    plan: ClusterPlan,
    seconds: float,
    is_running: Callable[[], bool] = lambda: True,
    replicas: int | None = None,
) -> str | None:
    """Waits until a write would succeed. Returns None, or what is missing after `seconds` or when
    the cluster is no longer running. The default of `replicas` is the cluster's replication."""
    clients = {name: _namenode_clients(plan, name) for name in plan.options.nameservice_ids}
    wanted = replicas or min(plan.replication, plan.options.datanodes)
    end = time.monotonic() + seconds
    try:
        while True:
            is_last = time.monotonic() >= end
            missing = await _missing_in_any(clients, wanted, explains=is_last)
            if missing is None or is_last or not is_running():
                return missing
            await asyncio.sleep(POLL_S)
    finally:
        for client in itertools.chain(*clients.values()):
            await client.close()


async def _missing_in_any(
    clients: Mapping[str, Sequence[RpcClient]], datanodes: int, *, explains: bool
) -> str | None:
    for name, own in clients.items():
        if (missing := await _missing(own, datanodes, explains=explains)) is not None:
            return f"{name}: {missing}" if len(clients) > 1 else missing
    return None


async def _missing(clients: Sequence[RpcClient], datanodes: int, *, explains: bool) -> str | None:
    reasons = []
    for client in clients:
        try:
            return await _missing_at(client, datanodes, explains=explains)
        except StandbyError:
            reasons.append(f"{client.address} is not active")
        except HdfsdError as error:
            reasons.append(str(error))
    return "no NameNode is active: " + "; ".join(reasons)


async def _missing_at(client: RpcClient, datanodes: int, *, explains: bool) -> str | None:
    # A standby refuses a checked request about safe mode, so this also finds the active NameNode.
    query = client_namenode.SetSafeModeRequestProto(action="SAFEMODE_GET", checked=True)
    safe = await client.call("setSafeMode", query, deadline_ms=CALL_MS)
    if safe.result:
        reason = await _reason_for_safe_mode(client) if explains else ""
        return "the active NameNode is in safe mode" + (reason and f" ({reason})")
    request = client_namenode.GetDatanodeStorageReportRequestProto(type="LIVE")
    reply = await client.call("getDatanodeStorageReport", request, deadline_ms=CALL_MS)
    live = reply.datanodeStorageReports
    if len(live) < datanodes:
        return f"{len(live)} of {datanodes} DataNodes have registered"
    # A registration names no volumes, so a DataNode gets no blocks before its first heartbeat.
    if (usable := sum(1 for node in live if node.storageReports)) < datanodes:
        return f"{usable} of {datanodes} DataNodes have reported their volumes"
    return None


async def _reason_for_safe_mode(client: RpcClient) -> str:
    """Returns why a NameNode is in safe mode and what ends it. Over RPC, a NameNode gives this text
    only when it refuses a change, so this asks for a harmless one: the renewal of a lease that does
    not exist."""
    request = client_namenode.RenewLeaseRequestProto(clientName="hdfsd cluster")
    try:
        await client.call("renewLease", request, deadline_ms=CALL_MS)
    except RemoteFault as error:
        reason = error.message.partition("safe mode.\n")[2].partition(" NamenodeHostName:")[0]
        return " ".join(reason.split()).removesuffix(".")
    return ""


async def create_homes(plan: ClusterPlan, users: Sequence[str]) -> None:
    """Gives each user a home directory, unless it exists. Raises HdfsdError."""

    async def create(client: RpcClient) -> None:
        for user in users:
            await _create_home(client, user)

    for nameservice in plan.options.nameservice_ids:
        await _at_active(plan, nameservice, create)


async def _at_active(
    plan: ClusterPlan, nameservice: str, change: Callable[[RpcClient], Awaitable[None]]
) -> None:
    """Makes a repeatable change, and makes it again after a failover. Raises HdfsdError."""
    end = time.monotonic() + CHANGE_MS / 1000
    while time.monotonic() < end:
        for client in _namenode_clients(plan, nameservice):
            try:
                with suppress(StandbyError, RetriableError, LinkError):
                    return await change(client)
            finally:
                await client.close()
        await asyncio.sleep(POLL_S)
    raise HdfsdError(f"no NameNode has been active for {CHANGE_MS // 1000} s")


async def _create_home(client: RpcClient, user: str) -> None:
    path, mode = f"/user/{user}", acl.FsPermissionProto(perm=0o755)
    query = client_namenode.GetFileInfoRequestProto(src=path)
    if not (await client.call("getFileInfo", query, deadline_ms=CHANGE_MS)).HasField("fs"):
        creation = client_namenode.MkdirsRequestProto(src=path, masked=mode, createParent=True)
        await client.call("mkdirs", creation, deadline_ms=CHANGE_MS)
        change = client_namenode.SetOwnerRequestProto(src=path, username=user)
        await client.call("setOwner", change, deadline_ms=CHANGE_MS)


async def set_erasure_coding(plan: ClusterPlan, path: str, layout: Layout | None) -> None:
    """Defines and enables a policy if necessary, and sets it on a directory. Without a layout, the
    directory's new files are replicated. The root of a federation stands for the roots of all its
    nameservices. Raises HdfsdError."""
    owner, inner = plan.resolve(path)

    async def change(client: RpcClient) -> None:
        name = "replication" if layout is None else await _enable(client, layout)
        request = erasure_coding.SetErasureCodingPolicyRequestProto(src=inner, ecPolicyName=name)
        await client.call("setErasureCodingPolicy", request, deadline_ms=CHANGE_MS)

    for nameservice in plan.options.nameservice_ids if path == "/" else (owner,):
        await _at_active(plan, nameservice, change)


async def _enable(client: RpcClient, layout: Layout) -> str:
    if layout not in BUILT_IN.values():
        schema = hdfs.ECSchemaProto(
            codecName=layout.codec, dataUnits=layout.data_units, parityUnits=layout.parity_units
        )
        policy = hdfs.ErasureCodingPolicyProto(
            name=layout.name, schema=schema, cellSize=layout.cell_bytes, id=_UNASSIGNED_ID
        )
        addition = erasure_coding.AddErasureCodingPoliciesRequestProto(ecPolicies=[policy])
        added = await client.call("addErasureCodingPolicies", addition, deadline_ms=CHANGE_MS)
        if not added.responses[0].succeed:
            raise HdfsdError(f"{layout.name} can't be added: {added.responses[0].errorMsg}")
    request = erasure_coding.EnableErasureCodingPolicyRequestProto(ecPolicyName=layout.name)
    await client.call("enableErasureCodingPolicy", request, deadline_ms=CHANGE_MS)
    return layout.name


def _namenode_clients(plan: ClusterPlan, nameservice: str) -> list[RpcClient]:
    login = namenode_login(plan)
    addresses = [
        Address(daemon.host, daemon.last_port) for daemon in plan.of_role("namenode", nameservice)
    ]
    return [client_of(address, CLIENT_PROTOCOL, login) for address in addresses]


def client_of(address: Address, protocol: str, login: Login | None) -> RpcClient:
    """Returns a client that calls with a login, or else as this process's user."""
    user = current_user() if login is None else login.user
    return RpcClient(TcpNetwork(login), address, protocol, user=user, dice=RealDice())
