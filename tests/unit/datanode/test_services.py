"""RPC services of a DataNode for clients and other DataNodes."""

from __future__ import annotations

import asyncio
import os
from dataclasses import replace
from typing import Any, cast

import pytest

from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.errors import (
    AccessControl,
    InvalidToken,
    IOFault,
    ReplicaNotFound,
    RetriableError,
    SaslFailed,
)
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token
from hdfsd.datanode.admin_commands import Orders
from hdfsd.datanode.administrators import Administrators
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.services import ClientDatanodeService, InterDatanodeService
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.login import login_of
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.policy import Stages
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, NameNodeKeys, key_ids
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import client_datanode, hdfs_server, inter_datanode
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL, INTER_DATANODE_PROTOCOL

POOL = "BP-1-127.0.0.1-1"


class Actor:
    """The part of an actor that the services use."""

    def __init__(self, address: Address) -> None:
        self.address = address
        self.asked: list[bool] = []

    def report_now(self, *, incremental: bool) -> None:
        self.asked.append(incremental)


class Nameservice:
    balance_bandwidth = 0

    def __init__(self) -> None:
        self.actors = [Actor(Address("a", 1)), Actor(Address("b", 2))]


class Ordered:
    """The orders that reached the DataNode."""

    def __init__(self) -> None:
        self.orders: list[str] = []

    async def shut_down(self, for_restart: bool) -> None:
        self.orders.append(f"shut down {for_restart}")

    async def refresh_namenodes(self) -> None:
        self.orders.append("refresh")


async def groups_of(user: str) -> tuple[str, ...]:
    return ("supergroup",) if user == "root" else ()


def ask(
    node: Any,
    protocol: str,
    method: str,
    request: Any,
    nameservice: Nameservice | None = None,
    *,
    user: str = "u",
    ordered: Ordered | None = None,
    keys: DataNodeKeys | None = None,
    token: Token | None = None,
) -> Any:
    """Makes one call over a real connection. The DataNode runs as `u`."""
    orders = ordered or Ordered()

    async def call() -> Any:
        services: dict[str, Any] = {
            CLIENT_DATANODE_PROTOCOL: ClientDatanodeService(
                node.store,
                nameservice or Nameservice(),  # type: ignore[arg-type]
                RealClock(),
                balance_bandwidth=5,
                administrators=Administrators("u", "supergroup", groups_of),
                orders=Orders(orders.shut_down, orders.refresh_namenodes),
                reconfiguration=cast(Any, None),
                keys=keys,
            ),
            INTER_DATANODE_PROTOCOL: InterDatanodeService(node.store),
        }
        server = RpcServer(services, clock=RealClock())
        server.policy.stages = Stages(verify_token=services[CLIENT_DATANODE_PROTOCOL].verify_token)
        network = TcpNetwork(login_of(SecuritySettings()))
        await server.start(network, Address("127.0.0.1", 0))
        client = RpcClient(
            network, server.address, protocol, user=user, dice=RealDice(), token=token
        )
        try:
            return await client.call(method, request, deadline_ms=10_000)
        finally:
            await client.close()
            await server.stop()

    return asyncio.run(call())


def test_visible_length(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), b"x" * 700)

    def length(stamp: int, block_id: int = 1073741825) -> int:
        request = client_datanode.GetReplicaVisibleLengthRequestProto(
            block=messages.extended_block_message(lab.block(block_id, stamp), POOL)
        )
        method = "getReplicaVisibleLength"
        return int(ask(node, CLIENT_DATANODE_PROTOCOL, method, request).length)

    assert length(1001) == 700
    assert length(1000) == 700
    with pytest.raises(ReplicaNotFound):
        length(1001, block_id=5)
    with pytest.raises(IOFault, match="is older than"):
        length(1002)
    node = lab.restart(node, attached=False)
    with pytest.raises(RetriableError):
        length(1001)


def test_a_block_token_shows_the_length_of_its_block_and_allows_nothing_else(lab: Any) -> None:
    node, block, now_ms = lab.start(), lab.block(), RealClock().wall_ms()
    lab.write([node], block, b"x" * 700)
    settings = BlockTokenSettings(enabled=True)
    issuer, keys = (
        NameNodeKeys(settings, key_ids(0, 1), os.urandom, now_ms=now_ms),
        DataNodeKeys(settings),
    )
    sign = issuer.signer(POOL).token
    good = sign("u", block.block_id, AccessMode.READ, now_ms=now_ms)
    request = client_datanode.GetReplicaVisibleLengthRequestProto(
        block=messages.extended_block_message(block, POOL)
    )

    def call(
        token: Token | None, method: str = "getReplicaVisibleLength", sent: Any = request
    ) -> Any:
        return ask(node, CLIENT_DATANODE_PROTOCOL, method, sent, keys=keys, token=token)

    with pytest.raises(RetriableError, match="not registered"):
        call(good)
    keys.merge("nn", POOL, issuer.exported(), now_ms=now_ms)
    assert call(good).length == 700
    for token, reason in (
        (None, "none or more than one BlockTokenIdentifier"),
        (sign("u", 5, AccessMode.READ, now_ms=now_ms), "doesn't apply to block"),
        (sign("u", block.block_id, AccessMode.COPY, now_ms=now_ms), "have READ permission"),
        (sign("u", block.block_id, AccessMode.READ, now_ms=1), "is expired"),
    ):
        with pytest.raises(InvalidToken, match=reason):
            call(token)
    with pytest.raises(SaslFailed):
        call(replace(good, password=bytes(20)))
    with pytest.raises(AccessControl, match="allows no administration"):
        call(good, "evictWriters", client_datanode.EvictWritersRequestProto())


def test_information(lab: Any) -> None:
    node = lab.start("SSD")
    lab.write([node], lab.block(), b"x" * 700)
    client = client_datanode
    info = ask(
        node,
        CLIENT_DATANODE_PROTOCOL,
        "getDatanodeInfo",
        client.GetDatanodeInfoRequestProto(),
    )
    assert info.localInfo.softwareVersion == messages.SOFTWARE_VERSION
    report = ask(
        node, CLIENT_DATANODE_PROTOCOL, "getVolumeReport", client.GetVolumeReportRequestProto()
    )
    assert [(v.numBlocks, v.storageType) for v in report.volumeInfo] == [(1, 2)]
    bandwidth = ask(
        node,
        CLIENT_DATANODE_PROTOCOL,
        "getBalancerBandwidth",
        client.GetBalancerBandwidthRequestProto(),
    )
    assert bandwidth.bandwidth == 5


@pytest.mark.parametrize(
    ("address", "asked"), [("", [[True], [True]]), ("b:2", [[], [True]]), ("c:3", [[], []])]
)
def test_block_reports_on_demand(lab: Any, address: str, asked: list[list[bool]]) -> None:
    node, nameservice = lab.start(), Nameservice()
    request = client_datanode.TriggerBlockReportRequestProto(incremental=True, nnAddress=address)
    ask(node, CLIENT_DATANODE_PROTOCOL, "triggerBlockReport", request, nameservice)
    assert [a.asked for a in nameservice.actors] == asked


@pytest.mark.parametrize(
    ("method", "message"),
    [
        ("queryDiskBalancerPlan", client_datanode.QueryPlanStatusRequestProto()),
        ("cancelDiskBalancerPlan", client_datanode.CancelPlanRequestProto(planID="")),
        ("getDiskBalancerSetting", client_datanode.DiskBalancerSettingRequestProto(key="")),
        (
            "submitDiskBalancerPlan",
            client_datanode.SubmitDiskBalancerPlanRequestProto(planID="", plan="", planFile=""),
        ),
    ],
)
def test_the_disk_balancer_is_for_administrators(lab: Any, method: str, message: Any) -> None:
    with pytest.raises(AccessControl):
        ask(lab.start(), CLIENT_DATANODE_PROTOCOL, method, message, user="eve")


ORDERS = [
    ("shutdownDatanode", client_datanode.ShutdownDatanodeRequestProto(forUpgrade=True)),
    ("refreshNamenodes", client_datanode.RefreshNamenodesRequestProto()),
    ("evictWriters", client_datanode.EvictWritersRequestProto()),
    ("getVolumeReport", client_datanode.GetVolumeReportRequestProto()),
    ("triggerBlockReport", client_datanode.TriggerBlockReportRequestProto(incremental=False)),
]


def test_only_administrators_give_orders(lab: Any) -> None:
    node, ordered = lab.start(), Ordered()
    for method, request in ORDERS:
        with pytest.raises(AccessControl, match=r"Permission denied\."):
            ask(node, CLIENT_DATANODE_PROTOCOL, method, request, user="eve", ordered=ordered)
    assert ordered.orders == []
    for method, request in ORDERS:
        ask(node, CLIENT_DATANODE_PROTOCOL, method, request, user="root", ordered=ordered)
    assert ordered.orders == ["shut down True", "refresh"]


def test_the_block_pool_in_use_is_not_deleted(lab: Any) -> None:
    node = lab.start()
    for pool, refusal in ((POOL, "The block pool is still running"), ("BP-2", "no block pool")):
        request = client_datanode.DeleteBlockPoolRequestProto(blockPool=pool, force=True)
        with pytest.raises(IOFault, match=refusal):
            ask(node, CLIENT_DATANODE_PROTOCOL, "deleteBlockPool", request)


def test_recovery_by_another_datanode(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), b"x" * 700)

    def init(block_id: int) -> Any:
        block = hdfs_server.RecoveringBlockProto(newGenStamp=1003)
        located = block.block
        located.b.CopyFrom(messages.extended_block_message(lab.block(block_id), POOL))
        located.offset, located.corrupt = 0, False
        located.blockToken.identifier = located.blockToken.password = b""
        located.blockToken.kind = located.blockToken.service = ""
        request = inter_datanode.InitReplicaRecoveryRequestProto(block=block)
        return ask(node, INTER_DATANODE_PROTOCOL, "initReplicaRecovery", request)

    assert not init(99).replicaFound
    found = init(1073741825)
    assert (found.replicaFound, found.state, found.block.numBytes) == (True, 0, 700)
    request = inter_datanode.UpdateReplicaUnderRecoveryRequestProto(
        block=messages.extended_block_message(lab.block(size=700), POOL),
        recoveryId=1003,
        newLength=600,
    )
    answer = ask(node, INTER_DATANODE_PROTOCOL, "updateReplicaUnderRecovery", request)
    assert answer.storageUuid == node.store.usage()[0].storage_id
    assert lab.read(node, lab.block(stamp=1003), 0, 600).data == b"x" * 600
