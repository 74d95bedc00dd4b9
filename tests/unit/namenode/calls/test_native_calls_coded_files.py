"""The changes that the extension makes in encryption zones and to striped files."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence

import pytest

from hdfsd.base.errors import (
    DSQuotaExceeded,
    IOFault,
    ObserverRetryOnActive,
    TypeQuotaExceeded,
    UnknownCryptoProtocolVersion,
)
from hdfsd.journal.editlog import ops
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.calling.client_connection import Response
from hdfsd.protocol.wire.messages import Message, acl, hdfs
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.messages import erasure_coding as ec
from simulator.ports.key_provider import SimKeyProvider
from tests.support.fakes.audit_output import RecordedAudit
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.fakes.small_namenode import extended
from tests.support.fakes.zones import Tree
from tests.support.random_calls import LONG_MAX, XOR, enable_striping, report_written, written
from tests.support.twin_seeds import STOCK_KEY, compare_coded_jobs, compare_replay
from tests.support.usage_from_scratch import check_usage

pytestmark = pytest.mark.usefixtures("extension")

LONG_NAME = "k" * 200


class Client:
    """A client of a NameNode with the zones of `Tree`, in which /plain and /other are striped."""

    def __init__(self, node: ServedNameNode) -> None:
        self.node, self.ns, self.last_id = node, node.state.namespace, 0

    async def send(self, method: str, requests: Sequence[Message]) -> list[Response]:
        """Sends the requests together, and waits for their replies."""
        numbered = list(enumerate(requests, self.last_id + 1))
        self.last_id += len(requests)
        frames = [frame_of(method, one.SerializeToString(), n) for n, one in numbered]
        transport = await self.node.connect()
        replies = self.node.send(transport, frames)
        async with asyncio.timeout(10):
            while len(replies) < len(frames):
                await asyncio.sleep(0.001)
                replies += self.node.send(transport, [])
        return replies

    async def do(self, method: str, request: Message) -> None:
        assert (await self.send(method, [request]))[0].fault is None

    async def create(self, *paths: str, **changes: object) -> list[Response]:
        fields = {
            "masked": acl.FsPermissionProto(perm=0o644),
            "clientName": "c",
            "createFlag": c.CREATE,
            "createParent": True,
            "replication": 3,
            "blockSize": XOR.cell_bytes,
            "cryptoProtocolVersion": [hdfs.ENCRYPTION_ZONES],
        }
        requests = [c.CreateRequestProto(src=path, **fields | changes) for path in paths]
        return await self.send("create", requests)

    async def write(self, path: str) -> None:
        """Writes a file with one group of blocks."""
        await self.create(path)
        row = self.ns.lookup(path)
        file = {"src": path, "clientName": "c", "fileId": self.ns.ids[row]}
        await self.do("addBlock", c.AddBlockRequestProto(**file))
        report_written(self.node)
        last = extended(written(self.ns.blocks.last(row)))
        await self.do("complete", c.CompleteRequestProto(last=last, **file))


def play(story: Callable[[Client], Awaitable[None]], **keys: str) -> ServedNameNode:
    node = ServedNameNode(extension=True, kms=SimKeyProvider("k", "n", LONG_NAME), **keys)
    tree, client = Tree(), Client(node)
    tree.zone("/long", LONG_NAME)
    node.context.commit(tree.ops)
    enable_striping(node)

    async def run() -> None:
        await asyncio.gather(*map(node.file_keys.fill, ("k", "n", LONG_NAME)))
        for path in ("/plain", "/other"):
            request = ec.SetErasureCodingPolicyRequestProto(src=path, ecPolicyName=XOR.name)
            await client.do("setErasureCodingPolicy", request)
        await story(client)
        await node.server.stop()

    asyncio.run(run())
    check_usage(client.ns)
    compare_replay(0, node)
    return node


def status_in(reply: Response) -> hdfs.HdfsFileStatusProto:
    assert reply.fault is None
    return c.CreateResponseProto.FromString(reply.payload).fs


@pytest.mark.slow
def test_random_calls_have_the_outcome_and_the_audit_log_of_python() -> None:
    edits: Counter[tuple[str, str]] = Counter()
    for seed in range(4):
        rust, python = logs = RecordedAudit(), RecordedAudit()
        edits += compare_coded_jobs(seed, logs)
        assert rust.text.splitlines() == python.text.splitlines()
    for kind in ("encrypted", "striped"):
        assert edits[ops.AddOp.NAME, kind] > 20
    for op in (ops.CloseOp, ops.RenameOldOp, ops.RenameOp, ops.DeleteOp):
        assert all(edits[op.NAME, kind] for kind in ("encrypted", "striped", "groups")), edits


def test_each_file_gets_its_own_key_while_the_stock_runs_out() -> None:
    async def story(client: Client) -> None:
        replies = []
        for turn in range(5):
            replies += await client.create(*(f"/z/{turn}/{number}" for number in range(20)))
        assert len({status_in(reply).fileEncryptionInfo.key for reply in replies}) == 100

    node = play(story, **{STOCK_KEY: "10"})
    assert 0 < node.answered_natively["create"] < 100
    keys = [op.xattrs for op in node.log.ops() if isinstance(op, ops.AddOp)]
    assert len(set(filter(None, keys))) == 100


def test_a_discarded_stock_gives_no_more_keys() -> None:
    async def story(client: Client) -> None:
        keys = client.node.file_keys
        replies = await client.create("/z/old")
        keys.provider().roll("k")
        keys.discard("k")
        replies += await client.create("/z/fetched") + await client.create("/z/new")
        versions = [status_in(reply).fileEncryptionInfo.ezKeyVersionName for reply in replies]
        assert versions == ["k@0", "k@1", "k@1"]

    assert play(story).answered_natively["create"] == 2


@pytest.mark.parametrize(
    ("path", "key_name", "is_striped"),
    [
        ("/z/f", "k", False),
        ("/z/nested/d/f", "n", False),
        ("/other/f", "k", True),
        ("/plain/f", "", True),
    ],
)
def test_a_repeated_create_gets_its_key_and_policy_after_a_deletion(
    path: str, key_name: str, is_striped: bool
) -> None:
    async def story(client: Client) -> None:
        (first,) = await client.create(path)
        await client.do("delete", c.DeleteRequestProto(src=path, recursive=False))
        client.last_id -= 2
        (again,) = await client.create(path)
        status = status_in(again)
        assert status == status_in(first)
        assert status.fileEncryptionInfo.keyName == key_name
        assert status.HasField("ecPolicy") == is_striped

    assert +play(story).answered_natively == {"create": 1, "delete": 1}


@pytest.mark.parametrize(
    ("changes", "error"),
    [
        ({"cryptoProtocolVersion": []}, UnknownCryptoProtocolVersion),
        ({"cryptoProtocolVersion": [1]}, UnknownCryptoProtocolVersion),
        ({"blockSize": XOR.cell_bytes - 1}, IOFault),
    ],
)
def test_a_refused_create_makes_no_parents(changes: dict[str, object], error: type) -> None:
    async def story(client: Client) -> None:
        (reply,) = await client.create("/other/d/f", **changes)
        assert isinstance(reply.fault, error)
        assert client.ns.lookup("/other/d") < 0

    assert not play(story).native_txids


def test_a_key_with_a_long_name_is_left_to_python() -> None:
    async def story(client: Client) -> None:
        (reply,) = await client.create("/long/d/f")
        assert status_in(reply).fileEncryptionInfo.keyName == LONG_NAME

    assert not play(story).native_txids


def test_one_run_moves_and_deletes_striped_files_and_then_their_directories() -> None:
    async def story(client: Client) -> None:
        await client.do(
            "setStoragePolicy", c.SetStoragePolicyRequestProto(src="/", policyName="HOT")
        )
        for path in ("/plain/a/f", "/plain/a/g", "/plain/b/h", "/plain/kept"):
            await client.write(path)
        moves = ("/plain/a/f", "/plain/b/f"), ("/plain/b", "/b"), ("/plain/a", "/b/a")
        await client.send("rename", [c.RenameRequestProto(src=a, dst=b) for a, b in moves])
        check_usage(client.ns)
        paths = "/b/a/g", "/b"
        await client.send("delete", [c.DeleteRequestProto(src=p, recursive=True) for p in paths])
        assert client.ns.blocks.total == client.node.state.blocks.blocks.complete_count == 1

    assert +play(story).answered_natively == {"create": 4, "complete": 4, "rename": 3, "delete": 2}


@pytest.mark.parametrize(
    ("policy", "storage_type", "error"),
    [
        ("HOT", None, DSQuotaExceeded),
        ("HOT", hdfs.DISK, TypeQuotaExceeded),
        ("WARM", hdfs.ARCHIVE, None),
    ],
)
def test_the_moves_of_one_run_share_a_quota(
    policy: str, storage_type: int | None, error: type | None
) -> None:
    """Striped files do not follow WARM, so they count for no storage type there."""

    async def story(client: Client) -> None:
        ns, paths = client.ns, ["/plain/f", "/plain/g"]
        for path in paths:
            await client.write(path)
        space = sum(XOR.stored_bytes(ns.blocks.length(ns.lookup(path))) for path in paths)
        await client.create("/to/empty")
        chosen = c.SetStoragePolicyRequestProto(src="/to", policyName=policy)
        await client.do("setStoragePolicy", chosen)
        quota = c.SetQuotaRequestProto(
            path="/to",
            namespaceQuota=LONG_MAX,
            storagespaceQuota=space - 1 if error else 1,
            storageType=storage_type,
        )
        await client.do("setQuota", quota)
        moves = [c.RenameRequestProto(src=path, dst=f"/to/{path[-1]}") for path in paths]
        faults = [reply.fault and type(reply.fault) for reply in await client.send("rename", moves)]
        assert faults == [None, error]

    assert play(story).answered_natively["rename"] == (1 if error else 2)


def test_an_observer_that_knows_too_few_units_sends_readers_to_the_active_namenode() -> None:
    requests: dict[str, Message] = {
        "getBlockLocations": c.GetBlockLocationsRequestProto(src="/plain/f", offset=0, length=1),
        "getListing": c.GetListingRequestProto(src="/plain", startAfter=b"", needLocation=True),
        "getLocatedFileInfo": c.GetLocatedFileInfoRequestProto(src="/plain/f"),
    }

    async def story(client: Client) -> None:
        await client.write("/plain/f")
        node, group = client.node, client.ns.blocks.last(client.ns.lookup("/plain/f"))
        blocks, needed = node.state.blocks.blocks, XOR.used_data_units(group.num_bytes)
        assert needed == 2
        units = blocks.unit_rows(blocks.row(group.block_id))
        node.state.ha_state = HAState.OBSERVER
        for known in (3, 2, 1):
            for method, request in requests.items():
                client.last_id += 1
                frame = frame_of(method, request.SerializeToString(), client.last_id, state_id=0)
                (reply,) = await node.exchange(await node.connect(), [frame])
                assert isinstance(reply.fault, ObserverRetryOnActive) is (known < needed)
            blocks.remove_replica(units[known - 1], blocks.holders(units[known - 1])[0])
        assert node.answered_natively["getBlockLocations"] == 2
        node.state.ha_state = HAState.ACTIVE

    play(story)
