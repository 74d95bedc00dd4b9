"""A NameNode without HA recognises a repeated call after a restart (P4)."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.ids import Address
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import acl
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from simulator.ports.world import Process
from tests.support.fakes.single_namenode import SingleNameNode
from tests.support.fakes.small_namenode import CLIENT


@pytest.mark.parametrize("saves", [False, True], ids=["in the edits", "in the image"])
def test_a_call_before_the_restart(saves: bool) -> None:
    node = SingleNameNode(dfs__namenode__num__extra__edits__retained="1000")

    async def chmod(mode: int, call_id: int) -> None:
        async def main(process: Process) -> None:
            client = RpcClient(
                process.network,
                Address("nn", 8020),
                CLIENT_PROTOCOL,
                user="hdfs",
                dice=process.dice,
                client_id=CLIENT,
            )
            request = c.SetPermissionRequestProto(
                src="/up", permission=acl.FsPermissionProto(perm=mode)
            )
            await client.send("setPermission", request, deadline_ms=5_000, call_id=call_id)
            await client.close()

        await node.run(node.client.start("client", main))

    async def story() -> Any:
        await chmod(0o777, 1)
        await chmod(0o700, 2)
        if saves:
            await node.server.lifecycle.images.save_namespace()
        node.namenode.kill()
        await node.start()
        await chmod(0o777, 1)
        return node.server.state.namespace

    namespace = node.play(story)
    assert namespace.permissions[namespace.perms[namespace.lookup("/up")]].mode == 0o700
