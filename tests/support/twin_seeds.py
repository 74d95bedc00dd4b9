"""Driver. One seed of random work has equal results with the extension and without it."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Mapping, Sequence
from random import Random
from unittest.mock import patch

from hdfsd.base.config.sizes import OFF
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION
from hdfsd.base.ports.audit_output import AuditOutput
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.checks.zones import is_key
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.attributes import striping
from hdfsd.namenode.namespace.state.tables.inode import ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.calling.client_connection import Response
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from simulator.ports.key_provider import SimKeyProvider
from tests.support import random_calls
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.fakes.small_namenode import new_state
from tests.support.fakes.zones import Tree
from tests.support.random_calls import (
    FREQUENT,
    NATIVE,
    USERS,
    ZONE_KEYS,
    JobCalls,
    RandomCalls,
    StripedCalls,
)
from tests.support.sizes import sizes_of
from tests.support.unusual_calls import LIMITS, READ_SETTINGS, UnusualCalls, UnusualReads
from tests.support.usage_from_scratch import check_usage

RUNS = 250
CALLS_PER_RUN_MAX = 4
CALL_IDS = range(RUNS * CALLS_PER_RUN_MAX)
STOCK_KEY = "hadoop.security.kms.client.encrypted.key.cache.size"
KEYS = (
    {},
    {"dfs__ls__limit": "2", "dfs__namenode__fs_limits__max_directory_items": "4"},
    {"dfs__permissions__enabled": "false", "dfs__namenode__accesstime__precision": "50"},
    {
        "dfs__block__access__token__enable": "true",
        "dfs__block__access__key__update__interval": "1s",
    },
    {
        "dfs__block__access__token__enable": "true",
        "dfs__block__access__token__protobuf__enable": "true",
    },
)


def compare_calls(
    seed: int,
    audits: Sequence[AuditOutput | None] = (None, None),
    *,
    striped: bool = False,
    jobs: bool = False,
) -> ServedNameNode:
    """Compares every reply, the edit log and the state; returns the NameNode with the extension."""
    keys = KEYS[seed % len(KEYS)]
    rust, python = (
        ServedNameNode(
            extension=extension, audit=audit, sizes_seed=_sizes_seed(seed, extension), **keys
        )
        for extension, audit in zip((True, False), audits, strict=True)
    )
    for twin in (rust, python) if striped else ():
        random_calls.enable_striping(twin)
    kind = StripedCalls if striped else JobCalls if jobs else RandomCalls
    asyncio.run(_call(kind(seed, python), rust, python))
    assert b"".join(rust.log.frames) == b"".join(python.log.frames)
    assert not (found := differing(rust, python)), found
    return rust


def _sizes_seed(seed: int, extension: bool) -> object:
    """In half of the seeds the extension has ordinary sizes, and so gets runs of calls."""
    return None if extension and seed % 2 else (seed, extension)


async def _call(calls: RandomCalls, *twins: ServedNameNode) -> None:
    # Time stands still, or calls that wait for replicas would go on at different moments.
    loop = asyncio.get_running_loop()
    now_s = loop.time()
    with patch.object(loop, "time", lambda: now_s):
        await _call_in_turn(calls, twins)
    await asyncio.gather(*(twin.server.stop() for twin in twins))


async def _call_in_turn(calls: RandomCalls, twins: Sequence[ServedNameNode]) -> None:
    random, frames, method = calls.random, [], ""
    step = min(twin.settings.sizes.located_blocks_step for twin in twins)
    for first_id in CALL_IDS[::CALLS_PER_RUN_MAX]:
        if not frames or random.random() > 0.05:  # Otherwise the calls are repeated.
            method = calls.method()
            ids = range(first_id, first_id + random.randint(1, CALLS_PER_RUN_MAX))
            frames = [
                frame_of(method, parameter_of(calls, method), call_id, state_id=0)
                for call_id in ids
            ]
        user, event, replies = random.choice(USERS), calls.event(), []
        for twin in twins:
            twin.clock.ms += 1
            twin.state.blocks.locations._dice._random.seed(first_id)  # The twins draw differently.
            event(twin)
            random_calls.report_written(twin)
            # A node's description shows its number of blocks as of its first use.
            twin.state.blocks.statistics.datanode_report(client_namenode.ALL, twin.clock.ms)
            answered = await twin.exchange(await twin.connect(user), frames)
            list(twin.state.free_waiting())
            replies.append([comparable(twin, method, reply, step=step) for reply in answered])
        assert replies[0] == replies[1], (user, replies, frames)


def differing(one: ServedNameNode, other: ServedNameNode) -> dict[str, object]:
    """Returns the parts of the state in which two NameNodes differ, with both values."""
    mine, theirs = one.contents(CALL_IDS), other.contents(CALL_IDS)
    return {part: (mine[part], theirs[part]) for part in mine if mine[part] != theirs[part]}


def parameter_of(calls: RandomCalls, method: str) -> bytes:
    parameter = calls.request(method).SerializeToString()
    damageable = NATIVE if isinstance(calls, JobCalls) else FREQUENT
    is_damaged = method in damageable and calls.random.random() < 0.1
    return random_calls.damaged(parameter, calls.random) if is_damaged else parameter


def comparable(
    twin: ServedNameNode,
    method: str,
    reply: Response,
    address: str = "10.1.2.3",
    *,
    step: int = OFF,
) -> object:
    """Returns a reply without the order of equally near replicas, which is random. A listing is cut
    after a file with more than `step` blocks, where a NameNode with that step ends it."""
    if reply.fault is not None:
        return reply._replace(fault=(reply.fault.wire_class, reply.fault.message))
    if method == "getBlockLocations":
        response = client_namenode.GetBlockLocationsResponseProto.FromString(reply.payload)
        files = [response.locations]
    elif method == "getListing":
        response = client_namenode.GetListingResponseProto.FromString(reply.payload)
        files = [one.locations for one in response.dirList.partialListing]
        if ends := [at + 1 for at, one in enumerate(files) if _block_count(one) > step]:
            response.dirList.remainingEntries += len(files) - ends[0]
            del response.dirList.partialListing[ends[0] :], files[ends[0] :]
    elif method == "getFileInfo":
        response, files = client_namenode.GetFileInfoResponseProto.FromString(reply.payload), []
    elif method == "create":
        response, files = client_namenode.CreateResponseProto.FromString(reply.payload), []
    elif method == "append":
        response, files = client_namenode.AppendResponseProto.FromString(reply.payload), []
    else:
        return reply
    assert response.IsInitialized()
    replicas = []
    appended = [response.block] if method == "append" else []
    for block in (*appended, *(one for file in files for one in (*file.blocks, file.lastBlock))):
        nodes = [twin.state.blocks.datanodes.get(node.id.datanodeUuid) for node in block.locs]
        if not appended:  # The pipeline of an append is not sorted by distance.
            replicas.append([twin.state.blocks.locations.distance(node, address) for node in nodes])
        columns = (block.storageIDs, map(str, block.locs), block.isCached, block.storageTypes)
        replicas.append(sorted(zip(*columns, strict=True)))
        if block.blockIndices:
            units = zip(block.blockIndices, map(str, block.blockTokens), strict=True)
            replicas.append(sorted(zip(block.storageIDs, units, strict=True)))
            del block.blockTokens[:]
            block.ClearField("blockIndices")
        if block.locs:
            del block.locs[:], block.storageIDs[:], block.isCached[:], block.storageTypes[:]
    return reply._replace(payload=(response, replicas))


def _block_count(located: hdfs.LocatedBlocksProto) -> int:
    return len({one.b.blockId for one in (*located.blocks, located.lastBlock) if one.HasField("b")})


def replay_into(standby: ServedNameNode, data: bytes, *, extension: bool) -> Counter[type]:
    """Returns the kinds of ops that Python has applied."""
    state, singly = standby.state, Counter()

    def apply(op: ops.EditOp, txid: int) -> None:
        singly[type(op)] += 1
        state.replay(op, txid, 7)

    for _ in replay(
        data,
        NAMENODE_LAYOUT_VERSION,
        next_txid=state.applied_txid + 1,
        where="edits",
        apply=apply,
        apply_run=(lambda edits: replay_run(state, edits, 7)) if extension else None,
    ):
        pass
    return singly


def compare_replay(seed: int, active: ServedNameNode) -> Counter[type]:
    """Replays the log in pieces, with reports of DataNodes before and after the edits of their
    blocks. Returns the kinds of ops that the extension has applied."""
    random, frames, natively = Random(seed), active.log.frames, Counter()
    blocks = [op.blocks[-1] for op in active.log.ops() if isinstance(op, ops.AddBlockOp)]
    rust, python = (
        ServedNameNode(extension=each, active=False, sizes_seed=(seed, each, "standby"))
        for each in (True, False)
    )
    while frames:
        count = random.choice((1, 5, 30, 200))
        data, frames = b"".join(frames[:count]), frames[count:]
        for block in random.sample(blocks, min(2, len(blocks))):
            for standby in (rust, python):
                standby.received(random_calls.written(block), "dn1")
        natively += replay_into(python, data, extension=False)
        natively -= replay_into(rust, data, extension=True)
        assert not (found := differing(rust, python)), found
    return natively


def compare_jobs(seed: int) -> tuple[Counter[str], Counter[type]]:
    """Compares the calls of jobs and their replay. Returns the calls and the kinds of ops that the
    extension has handled."""
    active = compare_calls(seed, jobs=True)
    check_usage(active.state.namespace)
    return active.answered_natively, compare_replay(seed, active)


def compare_site_jobs(seed: int) -> tuple[Counter[str], Counter[type]]:
    """Works like `compare_jobs` with the features of a real site, and also compares the images."""
    twins = [
        ServedNameNode(extension=each, sizes_seed=_sizes_seed(seed, each), **KEYS[seed % len(KEYS)])
        for each in (True, False)
    ]
    rust, python = twins
    asyncio.run(_call(random_calls.SiteJobCalls(seed, python), *twins))
    assert b"".join(rust.log.frames) == b"".join(python.log.frames)
    assert not (found := differing(rust, python)), found
    assert len({b"".join(save(twin.state.namespace, ImageHeader(77, 1))) for twin in twins}) == 1
    check_usage(rust.state.namespace)
    return rust.answered_natively, compare_replay(seed, rust)


def compare_coded_jobs(
    seed: int, audits: Sequence[AuditOutput | None] = (None, None)
) -> Counter[tuple[str, str]]:
    """Works like `compare_site_jobs` in encryption zones and with striped files. Counts the edits
    that the extension has made, by their name and the kind of their files."""
    rust = _compare_in_zones(seed, audits, random_calls.CodedJobCalls, KEYS[seed % len(KEYS)])
    check_usage(rust.state.namespace)
    compare_replay(seed, rust)
    return _native_edits(rust)


def compare_unusual_calls(seed: int) -> None:
    _compare_in_zones(seed, (None, None), UnusualCalls, LIMITS[seed % len(LIMITS)])


def compare_unusual_reads(seed: int) -> None:
    _compare_in_zones(seed, (None, None), UnusualReads, READ_SETTINGS[seed % len(READ_SETTINGS)])


def _compare_in_zones(
    seed: int,
    audits: Sequence[AuditOutput | None],
    kind: type[RandomCalls],
    keys: Mapping[str, str],
) -> ServedNameNode:
    keys = {**keys, STOCK_KEY: str(4 * len(CALL_IDS))}
    rust, python = twins = [
        ServedNameNode(
            extension=each,
            audit=audit,
            kms=SimKeyProvider(*ZONE_KEYS),
            sizes_seed=_sizes_seed(seed, each),
            **keys,
        )
        for each, audit in zip((True, False), audits, strict=True)
    ]

    async def play() -> None:
        for twin in twins:
            twin.context.commit(Tree().ops)
            random_calls.enable_striping(twin)
            await asyncio.gather(*map(twin.file_keys.fill, ZONE_KEYS))
        await _call(kind(seed, python), *twins)

    asyncio.run(play())
    assert b"".join(rust.log.frames) == b"".join(python.log.frames)
    assert not (found := differing(rust, python)), found
    assert len({b"".join(save(twin.state.namespace, ImageHeader(77, 1))) for twin in twins}) == 1
    return rust


def _native_edits(active: ServedNameNode) -> Counter[tuple[str, str]]:
    state, counts = new_state(active.settings), Counter()
    for txid, op in enumerate(active.log.ops(), start=1):
        path = getattr(op, "path", None) or getattr(op, "src", "")
        is_native = txid in active.native_txids
        kinds = _kinds_at(state.namespace, path) if is_native else set()
        state.replay(op, txid, 0)
        if is_native and isinstance(op, ops.AddOp):
            kinds = _kinds_at(state.namespace, path)
        counts.update((op.NAME, kind) for kind in kinds)
    return counts


def _kinds_at(ns: Namespace, path: str) -> set[str]:
    """Returns the kinds of the files at and below a path."""
    top, kinds = ns.lookup(path), set()
    for row in ns.subtree(top) if top >= 0 else ():
        if any(map(is_key, ns.xattrs.get(row, ()))):
            kinds.add("encrypted")
        if striping(ns, row):
            kinds.add("groups" if ns.blocks.count(row) else "striped")
    return kinds


def compare_striped(seed: int) -> int:
    """Compares calls, replay and an image, with striped files among replicated ones. Returns the
    number of block groups that were allocated."""
    active = compare_calls(seed, striped=True)
    compare_replay(seed, active)
    namespace, header = active.state.namespace, ImageHeader(77, active.state.applied_txid)
    check_usage(namespace)
    image, restarted = (
        b"".join(save(namespace, header)),
        new_state(active.settings.with_sizes(sizes_of((seed, "restart")))),
    )
    load(image, restarted.namespace, "image")
    for _ in restarted.load_blocks_in_steps():
        pass
    assert b"".join(save(restarted.namespace, header)) == image
    assert usage.below(restarted.namespace, ROOT) == usage.below(namespace, ROOT)
    assert _groups(restarted) == _groups(active.state)
    return sum(isinstance(op, ops.AllocateBlockIdOp) and op.block_id < 0 for op in active.log.ops())


def _groups(state: NameNodeState) -> dict[int, object]:
    blocks = state.blocks.blocks
    layouts = {blocks.block_id(row): blocks.layout(row) for row in blocks.rows()}
    assert all((layout is None) == (block_id >= 0) for block_id, layout in layouts.items())
    return {block_id: layout for block_id, layout in layouts.items() if layout is not None}
