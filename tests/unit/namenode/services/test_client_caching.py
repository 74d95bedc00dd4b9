"""Cache pools and directives through the handlers of ClientProtocol, with one DataNode cache."""

from __future__ import annotations

import asyncio
from collections.abc import Generator
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, HdfsdError, InvalidRequest, IOFault, SafeModeFault
from hdfsd.base.ids import Block
from hdfsd.namenode.namespace.checks.cache_pools import EXPIRY_MS_MAX, UNLIMITED
from hdfsd.protocol.wire.messages import acl, client_namenode, datanode
from tests.support.fakes.small_namenode import POOL, HandlerRig, block_of, call, extended
from tests.support.sizes import SetSizes

c = client_namenode
Action = datanode.BlockIdCommandProto


class CachingRig(HandlerRig):
    """With short forms of the calls, and DataNodes that cache what they are asked to."""

    def __init__(self, *, active: bool = True, **keys: str) -> None:
        super().__init__(active=active, ha=False, **keys)
        self.calls = 100

    def does(self, handler: str, request: Any, user: str = "hdfs") -> Any:
        self.calls += 1
        return self.ask(handler, request, user, call_id=self.calls)

    def add_pool(self, name: str = "p", user: str = "hdfs", **attributes: Any) -> None:
        info = c.CachePoolInfoProto(poolName=name, **{"groupName": "staff", **attributes})
        self.does("add_cache_pool", c.AddCachePoolRequestProto(info=info), user)

    def add(self, path: str, pool: str = "p", user: str = "hdfs", **more: Any) -> int:
        force = more.pop("force", 0)
        info = c.CacheDirectiveInfoProto(path=path, pool=pool, **more)
        request = c.AddCacheDirectiveRequestProto(info=info, cacheFlags=force)
        return int(self.does("add_cache_directive", request, user).id)

    def modify(self, number: int, user: str = "hdfs", **more: Any) -> None:
        force = more.pop("force", 0)
        info = c.CacheDirectiveInfoProto(id=number, **more)
        request = c.ModifyCacheDirectiveRequestProto(info=info, cacheFlags=force)
        self.does("modify_cache_directive", request, user)

    def directives(self, user: str = "hdfs", after: int = 0, **wanted: Any) -> Any:
        request = c.ListCacheDirectivesRequestProto(
            prevId=after, filter=c.CacheDirectiveInfoProto(**wanted)
        )
        return self.does("list_cache_directives", request, user)

    def pools(self, user: str = "hdfs", after: str = "") -> Any:
        return self.does("list_cache_pools", c.ListCachePoolsRequestProto(prevPoolName=after), user)

    def write(self, path: str, length: int, *nodes: str) -> Block:
        """A closed file with one block."""
        self.does(
            "create",
            c.CreateRequestProto(
                src=path,
                masked=acl.FsPermissionProto(perm=0o644),
                clientName="c1",
                createFlag=1,
                createParent=True,
                replication=1,
                blockSize=1 << 20,
            ),
        )
        located = self.does("add_block", c.AddBlockRequestProto(src=path, clientName="c1"))
        block = block_of(located.block, length)
        self.received(block, *nodes)
        request = c.CompleteRequestProto(src=path, clientName="c1", last=extended(block))
        assert self.does("complete", request).result
        return block

    def caches(self, name: str, capacity: int, used: int = 0) -> None:
        """The room that the next heartbeats of a DataNode report."""
        node = self.state.blocks.datanodes.get(f"uuid-{name}")
        assert node is not None
        node.cache_capacity, node.cache_used = capacity, used

    def scan(self) -> None:
        for _ in self.state.caching.scan(self.clock.wall_ms(), assigns=True):
            pass

    def asked(self, name: str) -> list[tuple[int, list[int]]]:
        commands = self.state.caching.commands(f"uuid-{name}", self.clock.now_ms())
        assert all(command.blkIdCmd.blockPoolId == POOL for command in commands)
        return [(one.blkIdCmd.action, list(one.blkIdCmd.blockIds)) for one in commands]

    def reports(self, name: str, *blocks: Block) -> None:
        request = datanode.CacheReportRequestProto(
            registration=self.nodes[name],
            blockPoolId=POOL,
            blocks=[block.block_id for block in blocks],
        )
        self.datanode.cache_report(request, call())


@pytest.fixture
def rig() -> CachingRig:
    made = CachingRig()
    made.add_nodes("d1")
    made.caches("d1", 1000)
    return made


def test_a_file_is_cached_reported_and_released(rig: CachingRig) -> None:
    block = rig.write("/f", 100, "d1")
    rig.add_pool()
    number = rig.add("/f")
    rig.scan()
    assert rig.asked("d1") == [(Action.CACHE, [block.block_id])]
    assert rig.asked("d1") == [], "it is not asked again at once"
    rig.clock.ms += 30_000
    assert rig.asked("d1") == [(Action.CACHE, [block.block_id])]
    rig.reports("d1", block)
    rig.clock.ms += 30_000
    assert rig.asked("d1") == []
    rig.scan()
    (entry,) = rig.directives().elements
    use = entry.stats
    assert (use.bytesNeeded, use.bytesCached, use.filesNeeded, use.filesCached) == (100, 100, 1, 1)
    request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=100)
    assert list(rig.does("get_block_locations", request).locations.blocks[0].isCached) == [True]
    rig.does("remove_cache_directive", c.RemoveCacheDirectiveRequestProto(id=number))
    rig.scan()
    assert rig.asked("d1") == [(Action.UNCACHE, [block.block_id])]
    rig.reports("d1")
    rig.scan()
    assert rig.asked("d1") == []
    assert not len(rig.state.blocks.cached)


def test_a_heartbeat_brings_the_commands_outside_of_safe_mode(rig: CachingRig) -> None:
    block = rig.write("/f", 100, "d1")
    rig.add_pool()
    rig.add("/f")
    rig.scan()
    beat = datanode.HeartbeatRequestProto(registration=rig.nodes["d1"], cacheCapacity=1000)
    rig.state.blocks.safe_mode.enter()
    assert not rig.datanode.send_heartbeat(beat, call()).cmds
    rig.state.blocks.lifecycle.leave_safe_mode(rig.clock.now_ms())
    (command,) = rig.datanode.send_heartbeat(beat, call()).cmds
    assert list(command.blkIdCmd.blockIds) == [block.block_id]


def test_after_a_failover_only_uncached_blocks_are_requested() -> None:
    first, standby = CachingRig(), CachingRig(active=False)
    for namenode in (first, standby):
        namenode.add_nodes("d1")
        namenode.caches("d1", 1000)
    blocks = [first.write(path, 100, "d1") for path in ("/d/a", "/d/b")]
    first.add_pool()
    first.add("/d")
    first.replay_into(standby)
    standby.received(blocks[0], "d1")
    standby.received(blocks[1], "d1")
    standby.reports("d1", blocks[0])
    standby.activate()
    standby.scan()
    assert standby.asked("d1") == [(Action.CACHE, [blocks[1].block_id])]
    assert [entry.info.poolName for entry in standby.pools().entries] == ["p"]


def test_a_pool_gets_the_defaults_of_its_creator(rig: CachingRig) -> None:
    request = c.AddCachePoolRequestProto(info=c.CachePoolInfoProto(poolName="mine"))
    with pytest.raises(IOFault, match="There is no primary group for UGI hdfs"):
        asyncio.run(rig.does("add_cache_pool", request))

    async def groups_of(user: str) -> tuple[str, ...]:
        return "first", "second"

    rig.serve_with(groups_of=groups_of)
    asyncio.run(rig.does("add_cache_pool", request))
    (entry,) = rig.pools().entries
    info = entry.info
    assert (info.ownerName, info.groupName, info.mode) == ("hdfs", "first", 0o755)
    assert (info.limit, info.maxRelativeExpiry) == (UNLIMITED, EXPIRY_MS_MAX)
    assert info.defaultReplication == 1


def test_only_superusers_change_pools(rig: CachingRig) -> None:
    text = "Access denied for user ann. Superuser privilege is required for operation addCachePool"
    with pytest.raises(AccessControl, match=text):
        rig.add_pool(user="ann")
    with pytest.raises(AccessControl, match="modifyCachePool"):
        rig.does(
            "modify_cache_pool", c.ModifyCachePoolRequestProto(info=c.CachePoolInfoProto()), "ann"
        )
    with pytest.raises(AccessControl, match="removeCachePool"):
        rig.does("remove_cache_pool", c.RemoveCachePoolRequestProto(poolName="p"), "ann")


def test_the_mode_of_a_pool_decides_who_may_use_it(rig: CachingRig) -> None:
    rig.add_pool("p", ownerName="ann", groupName="bob-group", mode=0o740)
    number = rig.add("/x", user="ann")
    with pytest.raises(AccessControl) as refused:
        rig.add("/y", user="bob")
    assert refused.value.message == (
        "Permission denied while accessing pool p: user bob does not have WRITE permissions."
    )
    with pytest.raises(AccessControl):
        rig.modify(number, user="bob", replication=2)
    with pytest.raises(AccessControl):
        request = c.RemoveCacheDirectiveRequestProto(id=number)
        rig.does("remove_cache_directive", request, "bob")
    assert [len(rig.directives(user).elements) for user in ("ann", "bob", "eve")] == [1, 1, 0]
    (entry,) = rig.pools("eve").entries
    assert entry.info == c.CachePoolInfoProto(poolName="p")


def test_the_limit_of_a_pool_applies_unless_the_call_is_forced(rig: CachingRig) -> None:
    rig.write("/d/a", 60, "d1")
    rig.write("/d/b", 30, "d1")
    rig.add_pool("p", limit=100)
    rig.add("/d/a")
    with pytest.raises(InvalidRequest) as refused:
        rig.add("/d")
    assert refused.value.message == (
        "Caching path /d of size 90 bytes at replication 1 would exceed pool p's remaining"
        " capacity of 40 bytes."
    )
    rig.add("/d", force=1)
    (entry,) = rig.pools().entries
    assert (entry.stats.bytesNeeded, entry.stats.bytesOverlimit) == (150, 50)
    rig.add_pool("other")
    moved = rig.add("/d/b", "other")
    with pytest.raises(InvalidRequest, match="would exceed pool p's remaining capacity of -50"):
        rig.modify(moved, pool="p")
    rig.modify(moved, pool="p", force=1)
    assert [e.stats.bytesNeeded for e in rig.pools().entries] == [0, 180]


def test_what_is_over_the_limit_is_not_cached(rig: CachingRig) -> None:
    first, second = rig.write("/d/a", 60, "d1"), rig.write("/d/b", 60, "d1")
    rig.add_pool("p", limit=100)
    rig.add("/d", force=1)
    rig.scan()
    assert rig.asked("d1") == [(Action.CACHE, [first.block_id])]
    rig.does(
        "modify_cache_pool",
        c.ModifyCachePoolRequestProto(info=c.CachePoolInfoProto(poolName="p", limit=200)),
    )
    rig.scan()
    assert rig.asked("d1") == [(Action.CACHE, [first.block_id, second.block_id])]


def test_an_expired_directive_has_no_effect(rig: CachingRig) -> None:
    rig.write("/f", 60, "d1")
    rig.add_pool("p", maxRelativeExpiry=5_000)
    rig.add("/f")
    relative = c.CacheDirectiveInfoExpirationProto(millis=1_000, isRelative=True)
    rig.add("/f", expiration=relative)
    rig.clock.ms += 2_000
    rig.scan()
    found = rig.directives().elements
    assert [(e.stats.hasExpired, e.stats.bytesNeeded) for e in found] == [(False, 60), (True, 0)]
    assert found[0].info.expiration.millis - found[1].info.expiration.millis == 4_000
    too_long = c.CacheDirectiveInfoExpirationProto(millis=6_000, isRelative=True)
    with pytest.raises(InvalidRequest) as refused:
        rig.modify(1, expiration=too_long)
    assert refused.value.message == (
        "Expiration 000:00:00:06.000 exceeds the max relative expiration time of 5000 ms."
    )


def test_lists_come_in_pages() -> None:
    rig = CachingRig(
        dfs__namenode__list__cache__directives__num__responses="2",
        dfs__namenode__list__cache__pools__num__responses="2",
    )
    rig.state.caching.settings = rig.settings.caching
    for name in ("c", "a", "b"):
        rig.add_pool(name)
        rig.add(f"/{name}", name)
    page = rig.directives()
    assert ([e.info.id for e in page.elements], page.hasMore) == ([1, 2], True)
    page = rig.directives(after=2)
    assert ([e.info.id for e in page.elements], page.hasMore) == ([3], False)
    page = rig.pools()
    assert ([e.info.poolName for e in page.entries], page.hasMore) == (["a", "b"], True)
    page = rig.pools(after="b")
    assert ([e.info.poolName for e in page.entries], page.hasMore) == (["c"], False)
    assert [e.info.id for e in rig.directives(path="/a").elements] == [2]
    assert [e.info.id for e in rig.directives(pool="b").elements] == [3]
    assert [e.info.id for e in rig.directives(id=2).elements] == [2]


REFUSALS: dict[str, tuple[dict[str, Any], type[HdfsdError], str]] = {
    "no pool": ({"path": "/f"}, InvalidRequest, "No pool specified."),
    "an empty pool": ({"path": "/f", "pool": ""}, InvalidRequest, "Invalid empty pool name."),
    "an unknown pool": ({"path": "/f", "pool": "q"}, InvalidRequest, "Unknown pool q"),
    "no path": ({"pool": "p"}, InvalidRequest, "No path specified."),
    "a relative path": ({"pool": "p", "path": "a"}, InvalidRequest, "Invalid path 'a'."),
    "no replicas": (
        {"pool": "p", "path": "/f", "replication": 0},
        InvalidRequest,
        "Invalid replication factor 0 <= 0",
    ),
    "an id": (
        {"pool": "p", "path": "/f", "id": 7},
        IOFault,
        "addDirective: you cannot specify an ID for this operation.",
    ),
}


@pytest.mark.parametrize("name", REFUSALS)
def test_invalid_directives_are_refused_as_by_hadoop(rig: CachingRig, name: str) -> None:
    values, kind, text = REFUSALS[name]
    rig.add_pool()
    info = c.CacheDirectiveInfoProto(**values)
    with pytest.raises(kind) as refused:
        rig.does("add_cache_directive", c.AddCacheDirectiveRequestProto(info=info))
    assert refused.value.message == text  # type: ignore[attr-defined]


def test_unknown_directives_and_pools_are_refused(rig: CachingRig) -> None:
    for number, text in ((0, "Invalid negative ID."), (9, "No directive with ID 9 found.")):
        with pytest.raises(InvalidRequest, match=text):
            rig.modify(number, replication=1)
    with pytest.raises(InvalidRequest, match="Must supply an ID"):
        info = c.CacheDirectiveInfoProto(replication=1)
        rig.does("modify_cache_directive", c.ModifyCacheDirectiveRequestProto(info=info))
    with pytest.raises(InvalidRequest, match="Did not find requested id 9"):
        rig.directives(id=9)
    with pytest.raises(InvalidRequest, match="Cannot remove non-existent cache pool p"):
        rig.does("remove_cache_pool", c.RemoveCachePoolRequestProto(poolName="p"))
    with pytest.raises(IOFault, match="invalid empty cache pool name"):
        rig.add_pool("")
    rig.add_pool()
    with pytest.raises(InvalidRequest, match="Cache pool p already exists"):
        rig.add_pool()


def test_nothing_changes_in_safe_mode(rig: CachingRig) -> None:
    rig.state.blocks.safe_mode.enter()
    with pytest.raises(SafeModeFault, match="Cannot add cache poolp"):
        rig.add_pool()
    with pytest.raises(SafeModeFault, match="Cannot add cache directive"):
        rig.add("/f")


def test_a_large_directory_is_measured_in_steps(rig: CachingRig, set_sizes: SetSizes) -> None:
    """The handler returns the work, and is called again with its result."""
    set_sizes(cached_files_step=1)
    rig.write("/d/a", 60, "d1")
    rig.add_pool("p", limit=10)
    rig.scan()
    info = c.CacheDirectiveInfoProto(path="/d", pool="p")
    request, about = c.AddCacheDirectiveRequestProto(info=info), call("addCacheDirective")
    work = rig.client.add_cache_directive(request, about)
    assert isinstance(work, Generator)
    assert not rig.state.namespace.retained.cache_directives
    about.found = finished(work)
    with pytest.raises(InvalidRequest, match="of size 60 bytes"):
        rig.client.add_cache_directive(request, about)


def finished(work: Generator[None, None, object]) -> object:
    while True:
        try:
            next(work)
        except StopIteration as done:
            return done.value
