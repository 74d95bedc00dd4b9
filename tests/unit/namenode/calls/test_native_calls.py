import asyncio
from collections import Counter
from copy import copy

import pytest

from hdfsd.base.config.protection.token_signing import ALGORITHM_KEY
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import (
    ObserverRetryOnActive,
    RetriableError,
    SafeModeFault,
    StandbyError,
    UnknownCryptoProtocolVersion,
)
from hdfsd.namenode.ha.observer_reads import ObserverReads
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.calling.client_connection import Response
from hdfsd.protocol.wire.messages import Message, acl, rpc_header
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.fakes.small_namenode import block_of, extended
from tests.support.fakes.stages import set_stages
from tests.support.fakes.zones import Tree
from tests.support.random_calls import FREQUENT, NATIVE, NODES
from tests.support.twin_seeds import compare_calls

pytestmark = pytest.mark.usefixtures("extension")

MODE = acl.FsPermissionProto(perm=0o755)
MKDIRS = c.MkdirsRequestProto(src="/d", masked=MODE, createParent=False)
CREATE = c.CreateRequestProto(
    src="/f",
    masked=MODE,
    clientName="c",
    createFlag=1,
    createParent=False,
    replication=3,
    blockSize=9,
)


def ask(
    node: ServedNameNode, method: str, request: Message, times: int = 1, **header: int
) -> list[Response]:
    async def play() -> list[Response]:
        frames = [frame_of(method, request.SerializeToString(), n, **header) for n in range(times)]
        return node.send(await node.connect(), frames)

    return asyncio.run(play())


def write_one_block(node: ServedNameNode, path: str) -> None:
    create = copy(CREATE)
    create.src = path
    node.ask("create", create, call_id=node.log.last_txid)
    block = block_of(
        node.ask("add_block", c.AddBlockRequestProto(src=path, clientName="c")).block, 9
    )
    node.received(block, NODES[0])
    node.ask("complete", c.CompleteRequestProto(src=path, clientName="c", last=extended(block)))


@pytest.mark.slow
def test_replies_edits_and_state_are_those_of_python() -> None:
    answered = sum((compare_calls(seed).answered_natively for seed in range(6)), Counter())
    assert min(answered[method] for method in FREQUENT) > 10
    assert set(answered) == set(NATIVE)


def test_large_listings_that_other_threads_encode_are_whole_and_in_order() -> None:
    listing, replies = c.GetListingRequestProto(src="/d", startAfter=b"", needLocation=False), []
    for extension in (False, True):
        node = ServedNameNode(extension=extension)
        for number in range(1200):
            path, mode = f"/d/{number:0{number % 200}}", acl.FsPermissionProto(perm=number // 3)
            node.ask("mkdirs", c.MkdirsRequestProto(src=path, masked=mode, createParent=True))
        replies.append(ask(node, "getListing", listing, times=20))
    assert replies[0] == replies[1]
    assert node.answered_natively["getListing"] == 20


def test_a_summary_is_left_to_python_if_it_needs_a_pause() -> None:
    node = ServedNameNode(extension=True, **{"dfs.content-summary.limit": "20"})
    node.ask("mkdirs", c.MkdirsRequestProto(src="/d/e", masked=MODE, createParent=True))
    for name in "ab":
        write_one_block(node, f"/d/e/{name}")
    request = c.GetContentSummaryRequestProto(path="/d")
    replies = ask(node, "getContentSummary", request, times=2)
    assert node.answered_natively["getContentSummary"] == 2
    (payload,) = {reply.payload for reply in replies}
    found = c.GetContentSummaryResponseProto.FromString(payload).summary
    assert (found.directoryCount, found.fileCount, found.length) == (2, 2, 18)
    assert found.spaceConsumed == 54

    for name in "fg":
        node.ask("mkdirs", c.MkdirsRequestProto(src=f"/d/{name}", masked=MODE, createParent=True))
    ask(node, "getContentSummary", request)
    assert node.answered_natively["getContentSummary"] == 2


def test_a_listing_with_locations_ends_after_the_limit_of_replicas() -> None:
    listing, pages = c.GetListingRequestProto(src="/d", startAfter=b"", needLocation=True), []
    for extension in (False, True):
        node = ServedNameNode(extension=extension, dfs__ls__limit="5")
        node.ask("mkdirs", c.MkdirsRequestProto(src="/d/a", masked=MODE, createParent=True))
        for name in "bcde":
            write_one_block(node, f"/d/{name}")
        (reply,) = ask(node, "getListing", listing)
        page = c.GetListingResponseProto.FromString(reply.payload).dirList
        blocks = [[one.b for one in status.locations.blocks] for status in page.partialListing]
        pages.append((blocks, page.remainingEntries))
    assert pages[0] == pages[1]
    assert ([len(one) for one in blocks], page.remainingEntries) == ([0, 1, 1], 2)
    assert node.answered_natively["getListing"] == 1


@pytest.mark.parametrize("protobuf", ["false", "true"])
@pytest.mark.parametrize("block_id", [2**30, 2**31 + 127, 2**32])
def test_the_extension_signs_the_block_tokens_that_python_signs(
    protobuf: str, block_id: int
) -> None:
    located = []
    for extension in (False, True):
        node = ServedNameNode(
            extension=extension,
            dfs__block__access__token__enable="true",
            dfs__block__access__token__protobuf__enable=protobuf,
        )
        node.state.namespace.last_block_id = block_id
        write_one_block(node, "/f")
        request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=9)
        (reply,) = ask(node, "getBlockLocations", request)
        located.append(c.GetBlockLocationsResponseProto.FromString(reply.payload).locations)
    assert located[0] == located[1]
    assert len(located[1].blocks[0].blockToken.password) == 20
    assert node.answered_natively["getBlockLocations"] == 1


def test_the_extension_leaves_other_token_algorithms_to_python() -> None:
    keys = {"dfs.block.access.token.enable": "true", ALGORITHM_KEY: "HmacSHA256"}
    node = ServedNameNode(extension=True, **keys)
    write_one_block(node, "/f")
    request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=9)
    (reply,) = ask(node, "getBlockLocations", request)
    located = c.GetBlockLocationsResponseProto.FromString(reply.payload).locations
    assert len(located.blocks[0].blockToken.password) == 32


def test_an_authorization_header_is_accepted() -> None:
    """Only authorization plug-ins read it, and a NameNode with one does not start."""
    node, plain = ServedNameNode(extension=True), frame_of("mkdirs", MKDIRS.SerializeToString(), 1)
    body_start = 5 + plain[4]
    added = rpc_header.RpcRequestHeaderProto(authorizationHeader=b"Bearer x")
    header = plain[5:body_start] + added.SerializePartialToString()
    body = bytes([len(header)]) + header + plain[body_start:]

    async def play() -> list[Response]:
        return node.send(await node.connect(), [len(body).to_bytes(4) + body])

    assert [reply.fault for reply in asyncio.run(play())] == [None]


def test_the_extension_reads_in_encryption_zones_and_leaves_refusals_to_python() -> None:
    tree, node = Tree(), ServedNameNode(extension=True)
    tree.create("/z/d/f")
    node.context.commit(tree.ops)
    creation = c.CreateRequestProto()
    creation.CopyFrom(CREATE)
    creation.src = "/z/d/g"
    assert isinstance(ask(node, "create", creation)[0].fault, UnknownCryptoProtocolVersion)
    for method, request in (
        ("getFileInfo", c.GetFileInfoRequestProto(src="/z/d/f")),
        ("getListing", c.GetListingRequestProto(src="/z/d", startAfter=b"", needLocation=False)),
        ("getBlockLocations", c.GetBlockLocationsRequestProto(src="/z/d/f", offset=0, length=1)),
    ):
        assert all(b"k@0" in reply.payload for reply in ask(node, method, request, times=2))
    assert set(+node.answered_natively) == {"getFileInfo", "getListing", "getBlockLocations"}


@pytest.mark.parametrize(
    ("path", "is_native"),
    [("/a/b/é", True), ("/a" * 8, True), ("/a" * 9, False), ("/a/" + "n" * 256 + "/c", False)],
)
def test_missing_parents_are_made_as_in_python(path: str, is_native: bool) -> None:
    mode, found = acl.FsPermissionProto(perm=0o1454), []
    for extension in (False, True):
        node = ServedNameNode(extension=extension)
        replies = ask(
            node, "mkdirs", c.MkdirsRequestProto(src=path, masked=mode, createParent=True)
        )
        failed = [reply.fault is not None for reply in replies]
        found.append((failed, b"".join(node.log.frames), node.contents(range(1))))
    assert found[0] == found[1]
    assert node.answered_natively["mkdirs"] == is_native


def test_a_file_is_closed_only_once_its_last_block_has_a_replica() -> None:
    node = ServedNameNode(extension=True)
    file_id = node.ask("create", CREATE, call_id=9).fs.fileId
    added = node.ask("add_block", c.AddBlockRequestProto(src="/f", clientName="c"))
    block = block_of(added.block, 7)
    request = c.CompleteRequestProto(src="/f", clientName="c", last=extended(block), fileId=file_id)
    assert ask(node, "complete", request) == []
    assert node.state.namespace.writer_of(file_id) is not None
    node.received(block, NODES[0])
    assert ask(node, "complete", request)[0].fault is None
    assert node.answered_natively["complete"] == 1
    assert node.log.ops()[-1].blocks == node.state.namespace.blocks_of(file_id) == (block,)


def test_a_repeated_create_gets_its_first_reply() -> None:
    node = ServedNameNode(extension=True)
    first = ask(node, "create", CREATE)
    node.clock.ms += 50
    assert ask(node, "create", CREATE) == ask(node, "create", CREATE, retry_count=1) == first
    assert node.answered_natively["create"] == len(node.log.ops()) == 1


def test_the_lease_of_a_new_file_begins_with_the_call() -> None:
    node = ServedNameNode(extension=True)
    ask(node, "create", CREATE)
    leases = node.state.namespace.leases
    limit_ms = node.clock.ms + leases.soft_limit_ms
    assert [leases.soft_expired("c", ms) for ms in (limit_ms, limit_ms + 1)] == [False, True]


def test_nothing_changes_in_safe_mode() -> None:
    node = ServedNameNode(extension=True)
    node.state.blocks.safe_mode.enter()
    assert isinstance(ask(node, "mkdirs", MKDIRS)[0].fault, SafeModeFault)


def test_the_limit_of_objects_holds() -> None:
    node = ServedNameNode(extension=True)
    node.state.namespace.limits = Limits(inodes_max=1)
    assert "number of objects 1" in ask(node, "mkdirs", MKDIRS)[0].fault.message


def test_the_journals_limit_for_an_op_holds() -> None:
    node = ServedNameNode(extension=True)
    node.log.op_bytes_max = 20
    assert "accepts at most 20" in ask(node, "mkdirs", MKDIRS)[0].fault.message
    assert node.state.namespace.inode_count == 1


def test_a_walk_in_steps_learns_of_new_inodes() -> None:
    node, changed = ServedNameNode(extension=True), {}
    node.state.namespace.watches.append(changed)
    ask(node, "mkdirs", MKDIRS)
    assert node.state.namespace.lookup("/d") in changed


def test_an_observer_answers_only_callers_that_are_not_ahead() -> None:
    node, stat = ServedNameNode(extension=True, active=False), c.GetFileInfoRequestProto(src="/f")
    node.state.ha_state = HAState.OBSERVER
    set_stages(
        node.server.policy, wait_for_state=lambda state_id: ObserverReads().wait_for(state_id, 0)
    )
    assert isinstance(ask(node, "getFileInfo", stat)[0].fault, StandbyError)
    assert isinstance(ask(node, "getFileInfo", stat, state_id=10**9)[0].fault, RetriableError)
    assert ask(node, "getFileInfo", stat, state_id=0)[0].fault is None
    assert node.answered_natively["getFileInfo"] == 1


def test_readers_are_spread_over_replicas_and_learn_of_cached_ones() -> None:
    node = ServedNameNode(extension=True)
    ask(node, "create", CREATE)
    block = block_of(
        node.ask("add_block", c.AddBlockRequestProto(src="/f", clientName="c")).block, 9
    )
    node.received(block, *NODES[:3])
    node.ask("complete", c.CompleteRequestProto(src="/f", clientName="c", last=extended(block)))

    def located(times: int) -> list[Message]:
        request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=9)
        replies = ask(node, "getBlockLocations", request, times)
        parse = c.GetBlockLocationsResponseProto.FromString
        return [parse(reply.payload).locations.blocks[0] for reply in replies]

    assert len({tuple(each.storageIDs) for each in located(100)}) == 6
    assert node.answered_natively["getBlockLocations"] == 100
    blocks = node.state.blocks
    blocks.cached.report(blocks.datanodes.storages[0].node, [block.block_id])
    assert sorted(located(1)[0].isCached) == [False, False, True]


@pytest.mark.parametrize("natively", [False, True])
def test_an_observer_offers_no_file_of_which_it_knows_only_bad_replicas(natively: bool) -> None:
    node = ServedNameNode(extension=natively)
    write_one_block(node, "/f")
    request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=9)
    located = node.ask("get_block_locations", request).locations.blocks
    node.ask("report_bad_blocks", c.ReportBadBlocksRequestProto(blocks=located))
    assert ask(node, "getBlockLocations", request)[0].fault is None
    node.state.ha_state = HAState.OBSERVER
    listing = c.GetListingRequestProto(src="/", startAfter=b"", needLocation=True)
    missing = c.ListCorruptFileBlocksRequestProto(path="/")
    for method, read in (
        ("getBlockLocations", request),
        ("getListing", listing),
        ("listCorruptFileBlocks", missing),
    ):
        assert isinstance(ask(node, method, read, state_id=0)[0].fault, ObserverRetryOnActive)
