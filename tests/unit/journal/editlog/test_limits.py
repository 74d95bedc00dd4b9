"""Whatever a NameNode accepts can be replayed, and survives an image."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from operator import attrgetter
from random import Random

import pytest

from hdfsd.base import native
from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Block
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.mutate import files
from hdfsd.namenode.namespace.state.tables.snapshot import SNAPSHOT_ID_MAX
from tests.support.extreme_calls import EXAMPLES, LONG_MAX, OldNameNode, changes_of, image_of
from tests.support.fakes.small_namenode import new_state
from tests.support.random_calls import XOR, enable_striping
from tests.support.sizes import kinds_of
from tests.support.twin_seeds import replay_into

both_ways = pytest.mark.parametrize("extension", sorted({False, native.AVAILABLE}))


def play(
    story: Callable[[OldNameNode], Awaitable[None]],
    extension: bool = native.AVAILABLE,
    *,
    replays: bool = True,
) -> None:
    """Runs a story, and compares its result with a restart and with a replay."""

    async def run() -> None:
        async with active:
            await active.prepare()
            await story(active)

    active = OldNameNode(extension=extension)
    asyncio.run(run())
    image, restarted = image_of(active.state), new_state(active.settings)
    restarted.applied_txid = load(image, restarted.namespace, "image").txid
    list(restarted.load_blocks_in_steps())
    assert image_of(restarted) == image
    secrets = attrgetter("delegation_key_id", "delegation_keys", "delegation_tokens")
    assert secrets(restarted.namespace.retained) == secrets(active.state.namespace.retained)
    if replays:
        standby = OldNameNode(extension=extension, active=False)
        replay_into(standby, b"".join(active.log.frames), extension=extension)
        assert image_of(standby.state) == image


async def refused(node: OldNameNode, text: str, method: str, *changes, **fields) -> None:
    before = node.dump()
    assert text in str((await node.attempt(method, *changes, **fields)).fault)
    assert node.dump() == before


@pytest.mark.parametrize("method", EXAMPLES)
def test_each_extreme_value_in_each_field(method: str) -> None:
    play(lambda node: node.try_extremes(method))


@pytest.mark.parametrize(
    "seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(2, 30))]
)
def test_random_sequences_of_extreme_values(seed: int) -> None:
    async def story(node: OldNameNode) -> None:
        dice = Random(seed)
        for method in dice.choices(kinds_of(seed, dict.fromkeys(EXAMPLES, 1)), k=200):
            await node.attempt(method, *dice.sample(changes_of(method), dice.randrange(3)))
            if dice.random() < 0.03:
                await node.prepare()

    play(story, native.AVAILABLE and seed % 2 == 0)


@both_ways
def test_values_that_only_hadoop_could_not_load(extension: bool) -> None:
    async def story(node: OldNameNode) -> None:
        await refused(node, "invalid block size", "create", src="/f", blockSize=2**48)
        await refused(node, "invalid replication", "create", src="/f", replication=2048)
        await refused(node, "invalid replication", "setReplication", replication=2048)
        await refused(node, "invalid block length", "fsync", lastBlockLength=2**48)
        await refused(node, "invalid block length", "complete", (("last", "numBytes"), 2**48))
        node.client_id = b"short"
        await node.must("create", src="/f", blockSize=2**48 - 1, replication=2047)
        op = node.log.ops()[-1]
        assert (op.client_id, op.call_id) == (ops.NO_CLIENT_ID, ops.NO_CALL_ID)

    play(story, extension)


@pytest.mark.parametrize(
    "op",
    [
        ops.UpdateMasterKeyOp(ops.DelegationKey(2**31, 0, b"k")),
        ops.GetDelegationTokenOp(ops.DelegationTokenIdentifier("a", "", "", 0, 0, 2**31, 1), 0),
        ops.UpdateBlocksOp("/f", (Block(1, 5, 1), Block(2, 2**63, 1))),
        ops.MkdirOp(2**33, "/a", 0, 0, ops.PermissionStatus("u" * (2**20 + 1), "g", 0)),
    ],
    ids=lambda op: op.NAME,
)
def test_an_unreadable_edit_stops_its_whole_commit(op: ops.EditOp) -> None:
    node = OldNameNode(extension=False)
    before = node.dump()
    with pytest.raises(IllegalArgument):
        node.state.commit([ops.SetPermissionsOp("/", 0), op], 0)
    assert node.dump() == before


@both_ways
def test_counters_that_end(extension: bool) -> None:
    async def story(node: OldNameNode) -> None:
        ns = node.state.namespace
        enable_striping(node)
        await node.must("create", src="/striped", ecPolicyName=XOR.name)
        await node.must("create", src="/plain")
        ns.last_inode_id, ns.last_block_id, ns.last_striped_block_id = LONG_MAX - 1, LONG_MAX, -16
        ns.snapshots.counter, ns.retained.next_directive_id = SNAPSHOT_ID_MAX - 1, LONG_MAX - 2
        await refused(node, "does not fit", "mkdirs", src="/a/b")
        await refused(node, "does not fit", "addBlock", src="/plain", previous=None)
        await refused(node, "group IDs", "addBlock", src="/striped", previous=None)
        for method in ("mkdirs", "createSnapshot", "addCacheDirective"):
            await node.must(method)
        await refused(node, "snapshot IDs", "createSnapshot", snapshotName="more")
        await refused(node, "No more available IDs", "addCacheDirective")

    play(story, extension, replays=False)


def test_a_new_block_skips_the_random_id_of_an_old_one() -> None:
    async def story(node: OldNameNode) -> None:
        ns = node.state.namespace
        for method in ("addBlock", "truncate"):
            used = ns.last_block_id
            ns.gen_stamp_v1_limit, ns.last_block_id = 5, used - 2
            await node.must(method)
            assert ns.last_block_id == used + 1

    play(story, replays=False)


@pytest.mark.parametrize(("limit", "value"), [("FILE_BLOCKS_MAX", 2), ("_FILE_BYTES_MAX", 19)])
def test_the_limits_of_a_file(monkeypatch: pytest.MonkeyPatch, limit: str, value: int) -> None:
    async def story(node: OldNameNode) -> None:
        top = await node.prepare()
        monkeypatch.setattr(files, limit, value)
        await refused(node, f" {value}", "addBlock")
        await node.must("complete")
        await refused(node, f"0 to {value}", "concat", trg=f"{top}/closed", srcs=[f"{top}/open"])

    play(story)


@both_ways
def test_negative_times_in_the_edits_of_earlier_versions(extension: bool) -> None:
    async def story(node: OldNameNode) -> None:
        ns = node.state.namespace
        await node.must("complete")
        closing = replace(node.log.ops()[-1], path="/f", atime=-7, mtime=3, blocks=())
        await node.must("create", src="/f")
        node.state.commit([closing, ops.TimesOp("/f", -5, -5)], 0)
        assert (ns.mtimes[ns.lookup("/f")], ns.atimes[ns.lookup("/f")]) == (3, -7)
        await node.must("getFileInfo", src="/f")

    play(story, extension)
