"""dfs.namenode.ip-proxy-users on real NameNodes. tests/interop/routers has Hadoop's router."""

from __future__ import annotations

import socket

import pytest

from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Response
from hdfsd.protocol.wire.messages import Message, acl
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.real.mini_cluster import SMALL, StartCluster
from tests.support.routed_frames import context_of, routed
from tests.support.waiting import PATIENCE_S

pytestmark = pytest.mark.system

KEYS = (
    "dfs.namenode.ip-proxy-users=router",
    "dfs.permissions.enabled=false",
    *(
        f"hadoop.proxyuser.{user}.{kind}=*"
        for user in ("router", "etl")
        for kind in ("hosts", "users")
    ),
)


def test_a_call_repeated_through_another_router_runs_once(start_cluster: StartCluster) -> None:
    cluster = start_cluster(*SMALL, *(f"-D{pair}" for pair in KEYS))
    routers = (number.to_bytes(16) for number in range(1, 100))

    def call(real_user: str, method: str, request: Message, client_call_id: int) -> bytes:
        """Makes a call for ann, each time as another router."""
        router_id, address = next(routers), cluster.address(cluster.wait_for_active()["id"])
        core = ClientConnection(router_id)
        with socket.create_connection((address.host, address.port), PATIENCE_S) as connection:
            connection.sendall(core.opening(CLIENT_PROTOCOL, "ann", real_user))
            connection.sendall(routed(method, request, router_id, 0, context_of(client_call_id)))
            while (data := connection.recv(65536)) and not (events := core.receive(data)):
                pass
        (reply,) = events
        assert isinstance(reply, Response), reply
        assert (reply.call_id, reply.fault) == (0, None)
        return reply.payload

    def deletes(real_user: str, client_call_id: int) -> bool:
        request = c.DeleteRequestProto(src="/once", recursive=True)
        reply = call(real_user, "delete", request, client_call_id)
        return c.DeleteResponseProto.FromString(reply).result

    mode = acl.FsPermissionProto(perm=0o755)
    call("router", "mkdirs", c.MkdirsRequestProto(src="/once", masked=mode, createParent=True), 1)
    assert deletes("router", 2)
    assert deletes("router", 2), "the retry cache has the answer"
    assert not deletes("router", 3), "this is another call"
    assert deletes("etl", 2), "the ids count although this user is not listed"
    create = c.CreateRequestProto(
        src="/open",
        masked=mode,
        clientName="writer",
        createFlag=c.CREATE,
        createParent=True,
        replication=1,
        blockSize=1 << 20,
    )
    assert call("router", "create", create, 4) == call("router", "create", create, 4)
    assert "10.9.8.7" in cluster.must("dfsadmin", "-listOpenFiles"), "the client's machine"
    cluster.make_active(cluster.wait_for_standby()["id"])
    assert deletes("router", 2), "the edit has the client's ids"
    assert not deletes("router", 5)
