"""`fsck -delete` deletes only the file that it has checked, even if its path has changed since."""

from __future__ import annotations

import asyncio
from itertools import count
from typing import Any
from unittest.mock import Mock

import pytest

from hdfsd.base.ids import Address
from hdfsd.daemons.namenode.fsck_repairs import FsckRepairs
from hdfsd.namenode.fsck.options import options_of
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.wire.messages import Message
from tests.support.fakes.checked_files import CheckedFiles
from tests.support.fakes.small_namenode import HandlerRig

CALL_IDS = count(1000)


def delete_by_fsck(rig: HandlerRig, path: str, inode_id: int) -> bool:
    async def direct(caller: Caller, method: str, request: Message) -> Any:
        return rig.ask(method, request, caller.user, call_id=next(CALL_IDS))

    policy = CallPolicy()
    policy.direct = direct
    repair = FsckRepairs(Address("127.0.0.1", 0), Mock(), Mock(), policy)
    caller = Caller("hdfs", None, "", identity=Mock())
    return asyncio.run(repair(caller, path, options_of({"delete": "1"}), inode_id))


@pytest.mark.parametrize("is_replaced", [False, True])
def test_only_the_checked_file_is_deleted(is_replaced: bool) -> None:
    files = CheckedFiles("a", "b")
    files.add("/d/f", 10)
    ns = files.rig.state.namespace
    inode_id = ns.ids[ns.lookup("/d/f")]
    if is_replaced:
        assert delete_by_fsck(files.rig, "/d/f", inode_id)
        files.add("/d/f", 10)
    assert delete_by_fsck(files.rig, "/d/f", inode_id)
    assert (ns.lookup("/d/f") >= 0) == is_replaced
