"""Driver. Sends valid requests to a NameNode, with single fields replaced by extreme values."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count
from typing import Any

from google.protobuf.descriptor import FieldDescriptor as Field

from hdfsd.base.ids import Block, TxId
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tables.snapshot import SNAPSHOT_ID_MAX
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Response
from hdfsd.protocol.wire.messages import Message
from tests.support.fakes.served_namenode import METHODS, ServedNameNode
from tests.support.fakes.small_namenode import CLIENT, extended
from tests.support.random_calls import NODES, XOR

INT_MAX, LONG_MAX = 2**31 - 1, 2**63 - 1
FIRST_TXID = 2**32 - 9
KEYS = {"dfs.replication.max": "32767", "dfs.namenode.delegation.token.always-use": "true"}
_INTS = (0, 2047, 2048, 2**15, INT_MAX)
_LONGS = (0, 2**48 - 1, 2**48, LONG_MAX)
EXTREMES: dict[int, Sequence[object]] = {
    Field.CPPTYPE_INT32: (*_INTS, -2),
    Field.CPPTYPE_UINT32: (*_INTS, 2**32 - 2),
    Field.CPPTYPE_INT64: (*_LONGS, -2),
    Field.CPPTYPE_UINT64: (*_LONGS, 2**63, 2**64 - 2),
    Field.CPPTYPE_STRING: ("", "\0😀", "x" * 65535, "😀" * 11000),
}

Change = tuple[tuple[str, ...], object]
"""The names that lead to a field of a request, and the field's new value."""


def requests(top: str, last: Block, directive: int) -> dict[str, dict[str, Any]]:
    """Returns the fields of a valid request for each method, for a directory from `prepare`."""
    closed, block, mode = {"src": f"{top}/closed"}, extended(last), {"perm": 0o755}
    writer = {"src": f"{top}/open", "clientName": "one"}
    new = {"src": f"{top}/new", "masked": mode, "createParent": True}
    entry = {"type": 0, "scope": 1, "permissions": 7, "name": "ann"}
    pool = {"poolName": top, "ownerName": "ann", "groupName": "staff", "mode": 0o777, "limit": 99}
    pool |= {"maxRelativeExpiry": 2**50, "defaultReplication": 1}
    cached = {"path": top, "pool": top, "replication": 1}
    cached |= {"expiration": {"millis": 5, "isRelative": True}}
    renewed = extended(Block(last.block_id, last.num_bytes, last.gen_stamp + 1))
    policy = described(0, XOR, (("key", "value"),))
    policy.cellSize *= directive
    return {
        "create": writer | new | {"createFlag": 1, "replication": 1, "blockSize": 1024},
        "mkdirs": new,
        "addBlock": writer | {"previous": block},
        "complete": writer | {"last": block},
        "fsync": {"src": writer["src"], "client": "one", "lastBlockLength": 10},
        "updatePipeline": {"clientName": "one", "oldBlock": block, "newBlock": renewed},
        "recoverLease": writer,
        "append": writer | closed,
        "truncate": writer | closed | {"newLength": 5},
        "setTimes": closed | {"mtime": 5, "atime": 5},
        "setOwner": closed | {"username": "ann", "groupname": "staff"},
        "setPermission": closed | {"permission": {"perm": 0o700}},
        "setReplication": closed | {"replication": 2},
        "setQuota": {"path": top, "namespaceQuota": 9, "storagespaceQuota": 9999},
        "setXAttr": closed | {"xAttr": {"namespace": 0, "name": "n"}, "flag": 3},
        "modifyAclEntries": {"src": top, "aclSpec": [entry]},
        "createSnapshot": {"snapshotRoot": top, "snapshotName": "t"},
        "renameSnapshot": {"snapshotRoot": top, "snapshotOldName": "s", "snapshotNewName": "u"},
        "addCachePool": {"info": pool | {"poolName": f"{top}+"}},
        "modifyCachePool": {"info": pool},
        "addCacheDirective": {"info": cached},
        "modifyCacheDirective": {"info": cached | {"id": directive}},
        "addErasureCodingPolicies": {"ecPolicies": [policy]},
        "getDelegationToken": {"renewer": "yarn"},
    }


EXAMPLES = requests("/d", Block(1, 1, 1), 1)


def changes_of(method: str) -> list[Change]:
    return list(_changes(METHODS[method].request(**EXAMPLES[method]), ()))


def _changes(message: Message, above: tuple[str, ...]) -> Iterator[Change]:
    for field, value in message.ListFields():
        names = (*above, field.name)
        if field.message_type is not None:
            yield from _changes(value[0] if field.is_repeated else value, names)
        else:
            yield from ((names, one) for one in EXTREMES.get(field.cpp_type, ()))


def image_of(state: NameNodeState, namespace_id: int = 77) -> bytes:
    return b"".join(save(state.namespace, ImageHeader(namespace_id, state.applied_txid)))


class OldNameNode(ServedNameNode):
    """A NameNode whose counters are about to outgrow 31 or 32 bits."""

    def __init__(self, *, extension: bool, active: bool = True) -> None:
        super().__init__(extension=extension, active=active, **KEYS)
        ns = self.state.namespace
        self.state.applied_txid = self.log.last_txid = self.log.durable_txid = TxId(FIRST_TXID)
        ns.last_inode_id = ns.last_block_id = ns.gen_stamp = 2**32 - 2
        ns.retained.delegation_key_id = INT_MAX
        ns.retained.delegation_sequence_number = INT_MAX - 1
        ns.snapshots.counter = SNAPSHOT_ID_MAX - 1000
        login = self.tokens._login
        login.settings = replace(login.settings, kerberos=False)
        self.client_id = CLIENT
        self.valid = EXAMPLES
        self._numbers = count()

    async def __aenter__(self) -> OldNameNode:
        self.link = await self.connect()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.server.stop()

    async def attempt(self, method: str, *changes: Change, **fields: Any) -> Response:
        """Sends the valid request of a method, with changes and further fields."""
        request = METHODS[method].request(**self.valid.get(method, {}) | fields)
        for (*above, name), value in changes:
            part = request
            for step in above:
                part = getattr(part, step)
                part = part if isinstance(part, Message) else part[0]
            setattr(part, name, value)
        frame = ClientConnection(self.client_id).request(
            METHODS[method], request.SerializeToString(), call_id=next(self._numbers)
        )
        replies = self.send(self.link, [frame])
        while not replies:
            await asyncio.sleep(0.001)
            replies = self.send(self.link, [])
        return replies[0]

    async def must(self, method: str, **fields: Any) -> None:
        if fault := (await self.attempt(method, **fields)).fault:
            raise fault

    async def prepare(self) -> str:
        """Makes a new directory with a snapshot, a closed file and an open file with two blocks,
        and a cache pool with a directive. Returns the directory, to which `valid` now refers."""
        ns, top = self.state.namespace, f"/d{next(self._numbers)}"
        for path in (f"{top}/closed", f"{top}/open"):
            await self.must("create", src=path)
            last = None
            for _ in range(2):
                await self.must("addBlock", src=path, previous=last and extended(last))
                self.received(last := Block(ns.last_block_id, 10, ns.gen_stamp), NODES[0])
            if path.endswith("closed"):
                await self.must("complete", src=path, last=extended(last))
                await self.must("allowSnapshot", snapshotRoot=top)
                await self.must("createSnapshot", snapshotRoot=top, snapshotName="s")
        self.valid = requests(top, last, ns.retained.next_directive_id)
        await self.must("updateBlockForPipeline", block=extended(last), clientName="one")
        await self.must("addCachePool", info={"poolName": top, "groupName": "staff"})
        await self.must("addCacheDirective")
        return top

    async def try_extremes(self, method: str) -> None:
        """Tries each extreme value in each field. A refused call must log nothing."""
        await self.prepare()
        for change in changes_of(method):
            txid = self.log.last_txid
            reply = await self.attempt(method, change)
            if reply.fault is None:
                await self.prepare()
            else:
                assert self.log.last_txid == txid, change
        await self.must(method)
