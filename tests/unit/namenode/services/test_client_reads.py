"""Read-only calls: their results, permissions, and that they change nothing."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.base.errors import (
    AccessControl,
    FileNotFound,
    IllegalArgument,
    IOFault,
    RetriableError,
    SafeModeFault,
)
from hdfsd.base.ids import Block, TxId
from hdfsd.journal.editlog.ops import TimesOp
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.wire.messages import (
    acl,
    client_namenode,
    encryption,
    erasure_coding,
    ha_service,
    hdfs,
    security,
    xattr,
)
from tests.support.fakes.small_namenode import HandlerRig, block_of, extended
from tests.support.sizes import SetSizes

c = client_namenode
MODE = acl.FsPermissionProto(perm=0o644)
HUGE = 1 << 62
HOUR_MS = 3_600_000


def make_file(rig: HandlerRig, path: str, *lengths: int, close: bool = True) -> list[Block]:
    """Creates a file with blocks of these lengths on d1 and d2. If it stays open, the last block
    is not reported, and its length comes from an fsync."""
    rig.ask(
        "create",
        c.CreateRequestProto(
            src=path,
            masked=MODE,
            clientName="c1",
            createFlag=1,
            createParent=True,
            replication=2,
            blockSize=100,
        ),
        call_id=len(rig.state.retry) + 1,
    )
    blocks: list[Block] = []
    for index, length in enumerate(lengths):
        request = c.AddBlockRequestProto(src=path, clientName="c1")
        if blocks:
            request.previous.CopyFrom(extended(blocks[-1]))
        blocks.append(block_of(rig.ask("add_block", request).block, length))
        if close or index < len(lengths) - 1:
            rig.received(blocks[-1], "d1", "d2")
    if close:
        request = c.CompleteRequestProto(src=path, clientName="c1")
        if blocks:
            request.last.CopyFrom(extended(blocks[-1]))
        assert rig.ask("complete", request).result
    return blocks


def with_nodes(**options: Any) -> HandlerRig:
    rig = HandlerRig(**options)
    rig.add_nodes("d1", "d2")
    return rig


def locations(rig: HandlerRig, path: str, offset: int = 0, length: int = HUGE, **about: Any) -> Any:
    request = c.GetBlockLocationsRequestProto(src=path, offset=offset, length=length)
    return rig.ask("get_block_locations", request, **about).locations


# --- block locations ---


@pytest.mark.parametrize(
    ("offset", "length", "offsets"),
    [
        (0, HUGE, [0, 100, 200]),
        (0, (1 << 63) - 1, [0, 100, 200]),
        (0, 100, [0]),
        (0, 101, [0, 100]),
        (99, 1, [0]),
        (99, 2, [0, 100]),
        (100, 100, [100]),
        (0, 0, [0]),
        (229, 1, [200]),
        (230, 1, []),
        (1000, 1, []),
    ],
)
def test_a_range_gets_the_blocks_that_overlap_it(
    offset: int, length: int, offsets: list[int]
) -> None:
    rig = with_nodes()
    make_file(rig, "/f", 100, 100, 30)
    found = locations(rig, "/f", offset, length)
    assert [block.offset for block in found.blocks] == offsets
    assert (found.fileLength, found.underConstruction, found.isLastBlockComplete) == (
        230,
        False,
        True,
    )
    assert (found.lastBlock.offset, found.lastBlock.b.numBytes) == (200, 30)
    assert all(len(block.locs) == 2 for block in found.blocks)


@pytest.mark.parametrize(
    ("offset", "length"), [(0, HUGE), (0, 900), (250, 10), (250, 300), (850, HUGE), (1000, 1)]
)
@pytest.mark.parametrize("empty", [None, 0, 1, 2, 8])
def test_locating_blocks_in_steps_gives_the_same_reply(
    set_sizes: SetSizes, offset: int, length: int, empty: int | None
) -> None:
    rig = with_nodes()
    make_file(rig, "/f", *(0 if at == empty else size for at, size in enumerate([100] * 8 + [50])))
    at_once = locations(rig, "/f", offset, length)
    set_sizes(located_blocks_step=2)
    request = c.GetBlockLocationsRequestProto(src="/f", offset=offset, length=length)
    answer = rig.ask("get_block_locations", request)
    if asyncio.iscoroutine(answer):
        answer = asyncio.run(answer)
    found = answer.locations
    assert [b.offset for b in found.blocks] == [b.offset for b in at_once.blocks]
    assert [b.b for b in found.blocks] == [b.b for b in at_once.blocks]
    assert found.lastBlock.b == at_once.lastBlock.b


def test_a_file_that_is_deleted_while_its_blocks_are_located(
    set_sizes: SetSizes,
) -> None:
    rig = with_nodes()
    make_file(rig, "/f", *[100] * 8)
    set_sizes(located_blocks_step=2)
    request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=HUGE)
    answer = rig.ask("get_block_locations", request)
    rig.ask("delete", c.DeleteRequestProto(src="/f", recursive=False))
    with pytest.raises(FileNotFound, match="File does not exist: /f"):
        asyncio.run(answer)


def test_a_file_that_is_truncated_while_its_blocks_are_located(set_sizes: SetSizes) -> None:
    rig = with_nodes()
    make_file(rig, "/f", *[100] * 8)
    set_sizes(located_blocks_step=2)
    request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=HUGE)
    answer = rig.ask("get_block_locations", request)
    rig.ask("truncate", c.TruncateRequestProto(src="/f", newLength=300, clientName="c1"))
    located = asyncio.run(answer).locations
    assert (located.fileLength, len(located.blocks)) == (300, 3)


@pytest.mark.parametrize(("deleted", "left"), [("/d/a", b"b"), ("/d/b", b"a")])
def test_a_listing_gives_no_file_the_blocks_of_another(
    set_sizes: SetSizes, deleted: str, left: bytes
) -> None:
    rig = with_nodes()
    blocks = {b"a": make_file(rig, "/d/a", *[100] * 8), b"b": make_file(rig, "/d/b", 100)}
    set_sizes(located_blocks_step=2)
    request = c.GetListingRequestProto(src="/d", startAfter=b"", needLocation=True)
    answer = rig.ask("get_listing", request)
    rig.ask("delete", c.DeleteRequestProto(src=deleted, recursive=False))
    make_file(rig, "/in-the-same-row", 100)
    (listed,) = asyncio.run(answer).dirList.partialListing
    assert (listed.path, [*map(block_of, listed.locations.blocks)]) == (left, blocks[left])


@pytest.mark.parametrize(("offset", "length"), [(1 << 63, 1), (0, 1 << 63), ((1 << 64) - 1, 5)])
def test_negative_ranges_are_refused(offset: int, length: int) -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    with pytest.raises(IllegalArgument, match=r"is not supported\. File: /f"):
        locations(rig, "/f", offset, length)


@pytest.mark.parametrize(
    ("lengths", "offsets", "size", "last_offset"),
    [((0,), [0], 0, 0), ((100, 0), [0, 100], 100, 100), ((100, 40), [0, 100], 100, 100)],
)
def test_an_open_file_has_its_last_block_in_a_separate_field(
    lengths: tuple[int, ...], offsets: list[int], size: int, last_offset: int
) -> None:
    rig = with_nodes()
    make_file(rig, "/f", *lengths, close=False)
    found = locations(rig, "/f")
    assert [block.offset for block in found.blocks] == offsets
    assert (found.fileLength, found.underConstruction) == (size, True)
    assert not found.isLastBlockComplete
    assert found.lastBlock.offset == last_offset
    assert len(found.lastBlock.locs) == 2


def test_an_empty_file_has_no_blocks_and_no_last_one() -> None:
    rig = with_nodes()
    make_file(rig, "/f")
    found = locations(rig, "/f")
    assert (found.fileLength, list(found.blocks), found.HasField("lastBlock")) == (0, [], False)
    assert not found.isLastBlockComplete


def test_corrupt_replicas_are_not_offered() -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    bad = locations(rig, "/f").blocks[0]
    del bad.locs[1:]
    rig.ask("report_bad_blocks", c.ReportBadBlocksRequestProto(blocks=[bad]))
    (left,) = locations(rig, "/f").blocks
    assert [n.id.hostName for n in left.locs] == [
        n for n in ("d1", "d2") if n != bad.locs[0].id.hostName
    ]
    assert not left.corrupt


def test_the_readers_own_replica_comes_first() -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    for name, address in (("d1", "10.0.0.1"), ("d2", "10.0.0.2")):
        (block,) = locations(rig, "/f", address=address).blocks
        assert block.locs[0].id.hostName == name


def test_reads_of_unreported_blocks_in_safe_mode_are_retried() -> None:
    """Otherwise a client would consider the file lost while DataNodes are still reporting."""
    writer = with_nodes()
    make_file(writer, "/f", 10)
    make_file(writer, "/g", 10)
    make_file(writer, "/empty")
    restarted = HandlerRig(active=False)
    writer.replay_into(restarted)
    restarted.state.blocks.lifecycle.finish_loading(0)
    text = "Zero blocklocations for /f. Name node is in safe mode.\nThe reported blocks 0 needs"
    with pytest.raises(SafeModeFault, match=text):
        locations(restarted, "/f")
    restarted.activate()
    with pytest.raises(RetriableError, match=f"SafeModeException: {text}"):
        locations(restarted, "/f")
    assert not locations(restarted, "/empty").blocks


def test_out_of_safe_mode_a_lost_block_has_no_locations() -> None:
    writer = with_nodes()
    make_file(writer, "/f", 10)
    other = HandlerRig(active=False)
    writer.replay_into(other)
    (block,) = locations(other, "/f").blocks
    assert list(block.locs) == []


@pytest.mark.parametrize(
    ("late", "active", "safe", "logged"),
    [
        (True, True, False, True),
        (False, True, False, False),
        (True, False, False, False),
        (True, True, True, False),
    ],
)
def test_only_an_active_out_of_safe_mode_moves_the_access_time(
    late: bool, active: bool, safe: bool, logged: bool
) -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    if late:
        rig.clock.ms += HOUR_MS + 1
    if safe:
        rig.state.blocks.safe_mode.enter()
    if not active:
        rig.state.ha_state = HAState.STANDBY
    before = len(rig.log.frames)
    locations(rig, "/f")
    ops = rig.log.ops()[before:]
    assert [type(op) for op in ops] == ([TimesOp] if logged else [])


def test_block_locations_need_read_permission() -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    request = c.SetPermissionRequestProto(src="/f", permission=acl.FsPermissionProto(perm=0o600))
    rig.ask("set_permission", request)
    with pytest.raises(AccessControl):
        locations(rig, "/f", user="eve")


@pytest.mark.parametrize("path", ["/no", "/d"])
def test_only_files_have_blocks(path: str) -> None:
    rig = with_nodes()
    make_file(rig, "/d/f", 10)
    with pytest.raises(FileNotFound):
        locations(rig, path)


# --- listing and status ---


def listing(rig: HandlerRig, path: str, start: bytes = b"", *, located: bool = False) -> Any:
    request = c.GetListingRequestProto(src=path, startAfter=start, needLocation=located)
    return rig.ask("get_listing", request)


def test_listings_come_in_parts() -> None:
    rig = with_nodes(dfs__ls__limit="2")
    for name in "abc":
        make_file(rig, f"/d/{name}", 10)
    first = listing(rig, "/d").dirList
    assert [s.path for s in first.partialListing] == [b"a", b"b"]
    assert first.remainingEntries == 1
    assert not first.partialListing[0].HasField("locations")
    rest = listing(rig, "/d", b"b").dirList
    assert ([s.path for s in rest.partialListing], rest.remainingEntries) == ([b"c"], 0)


def test_a_listing_with_locations_ends_when_there_are_enough_of_them() -> None:
    rig = with_nodes(dfs__ls__limit="5")
    for name in "abcd":
        make_file(rig, f"/d/{name}", 100, 10)
    first = listing(rig, "/d", located=True).dirList
    # 2 blocks with 2 replicas are 4 locations: the second file passes the limit.
    assert [s.path for s in first.partialListing] == [b"a", b"b"]
    assert first.remainingEntries == 2
    assert [len(s.locations.blocks) for s in first.partialListing] == [2, 2]
    rest = listing(rig, "/d", b"b", located=True).dirList
    assert ([s.path for s in rest.partialListing], rest.remainingEntries) == ([b"c", b"d"], 0)


def test_directories_are_listed_without_locations_and_files_as_themselves() -> None:
    rig = with_nodes()
    make_file(rig, "/d/sub/f", 10)
    (directory,) = listing(rig, "/d", located=True).dirList.partialListing
    assert not directory.HasField("locations")
    (itself,) = listing(rig, "/d/sub/f", located=True).dirList.partialListing
    assert itself.path == b""
    assert itself.locations.fileLength == 10
    assert not listing(rig, "/no").HasField("dirList")


def test_status_of_files_directories_and_missing_paths() -> None:
    rig = with_nodes()
    make_file(rig, "/d/f", 10)

    def info(name: str, request: Any) -> Any:
        return rig.ask(name, request)

    assert info("get_file_info", c.GetFileInfoRequestProto(src="/d/f")).fs.length == 10
    assert not info("get_file_info", c.GetFileInfoRequestProto(src="/no")).HasField("fs")
    assert info("get_file_link_info", c.GetFileLinkInfoRequestProto(src="/d/f")).fs.length == 10
    located = info("get_located_file_info", c.GetLocatedFileInfoRequestProto(src="/d/f")).fs
    assert len(located.locations.blocks) == 1
    directory = info("get_located_file_info", c.GetLocatedFileInfoRequestProto(src="/d")).fs
    assert not directory.HasField("locations")
    missing = info("get_located_file_info", c.GetLocatedFileInfoRequestProto(src="/no"))
    assert not missing.HasField("fs")


def test_is_file_closed_for_closed_open_and_missing_files() -> None:
    rig = with_nodes()
    make_file(rig, "/open", 10, close=False)
    make_file(rig, "/closed", 10)
    closed = {
        path: rig.ask("is_file_closed", c.IsFileClosedRequestProto(src=path)).result
        for path in ("/open", "/closed")
    }
    assert closed == {"/open": False, "/closed": True}
    with pytest.raises(FileNotFound):
        rig.ask("is_file_closed", c.IsFileClosedRequestProto(src="/no"))


def test_content_summary_quota_usage_and_block_size() -> None:
    rig = with_nodes()
    make_file(rig, "/d/f", 100, 10)
    asked = rig.ask("get_content_summary", c.GetContentSummaryRequestProto(path="/d"))
    summary = asked.summary
    assert (summary.length, summary.fileCount, summary.directoryCount) == (110, 1, 1)
    assert summary.spaceConsumed == 220
    asked = rig.ask("get_quota_usage", c.GetQuotaUsageRequestProto(path="/d"))
    usage = asked.usage
    assert (usage.fileAndDirectoryCount, usage.spaceConsumed) == (2, 220)
    size = rig.ask("get_preferred_block_size", c.GetPreferredBlockSizeRequestProto(filename="/d/f"))
    assert size.bsize == 100


@pytest.mark.parametrize(("mode", "allowed"), [(4, True), (2, False), (6, False)])
def test_check_access_looks_at_the_wanted_bits(mode: int, allowed: bool) -> None:
    rig = with_nodes()
    make_file(rig, "/f")
    request = c.CheckAccessRequestProto(path="/f", mode=mode)
    if allowed:
        rig.ask("check_access", request, user="eve")
        return
    with pytest.raises(AccessControl):
        rig.ask("check_access", request, user="eve")


def test_a_file_is_no_link() -> None:
    rig = with_nodes()
    make_file(rig, "/f")
    with pytest.raises(IOFault):
        rig.ask("get_link_target", c.GetLinkTargetRequestProto(path="/f"))


def test_open_files_in_batches_below_a_path() -> None:
    rig = with_nodes()
    make_file(rig, "/a/1", close=False)
    make_file(rig, "/b/2", close=False)
    make_file(rig, "/a/3", close=False)
    make_file(rig, "/a/closed")

    def ask(after: int, path: str = "/", user: str = "hdfs") -> Any:
        request = c.ListOpenFilesRequestProto(id=after, types=[c.ALL_OPEN_FILES], path=path)
        return rig.ask("list_open_files", request, user=user)

    answer = ask(0)
    assert [e.path for e in answer.entries] == ["/a/1", "/b/2", "/a/3"]
    assert (answer.entries[0].clientName, answer.entries[0].clientMachine) == ("c1", "10.0.0.1")
    assert not answer.hasMore
    assert [e.path for e in ask(answer.entries[0].id).entries] == ["/b/2", "/a/3"]
    assert [e.path for e in ask(0, "/a").entries] == ["/a/1", "/a/3"]
    assert [e.path for e in ask(0, "/a/1").entries] == ["/a/1"]
    assert [e.path for e in ask(0, "/a/").entries] == ["/a/1", "/a/3"]
    request = c.ListOpenFilesRequestProto(id=0, types=[c.BLOCKING_DECOMMISSION], path="/")
    assert not rig.ask("list_open_files", request).entries
    with pytest.raises(AccessControl):
        ask(0, user="eve")


def test_the_last_batch_of_open_files_says_that_there_is_no_more() -> None:
    rig = with_nodes()
    for number in range(1001):
        make_file(rig, f"/d/{number}", close=False)
    first = asyncio.run(rig.ask("list_open_files", c.ListOpenFilesRequestProto(id=0)))
    assert (len(first.entries), first.hasMore) == (1000, True)
    request = c.ListOpenFilesRequestProto(id=first.entries[-1].id)
    rest = rig.ask("list_open_files", request)
    assert (len(rest.entries), rest.hasMore) == (1, False)


# --- the cluster ---


def test_figures_of_blocks_and_nodes() -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    stats = rig.ask("get_fs_stats", c.GetFsStatusRequestProto())
    assert (stats.missing_blocks, stats.corrupt_blocks) == (0, 0)
    assert stats.capacity > stats.remaining > 0
    blocks = rig.ask("get_fs_replicated_block_stats", c.GetFsReplicatedBlockStatsRequestProto())
    assert blocks.IsInitialized()
    groups = rig.ask("get_fs_ec_block_group_stats", c.GetFsECBlockGroupStatsRequestProto())
    assert groups.IsInitialized()


@pytest.mark.parametrize(
    ("kind", "names"), [(c.ALL, ["d1", "d2"]), (c.LIVE, ["d1", "d2"]), (c.DEAD, [])]
)
def test_datanode_reports_are_for_superusers(kind: int, names: list[str]) -> None:
    rig = with_nodes()
    report = rig.ask("get_datanode_report", c.GetDatanodeReportRequestProto(type=kind))
    assert sorted(node.id.hostName for node in report.di) == names
    storages = rig.ask(
        "get_datanode_storage_report", c.GetDatanodeStorageReportRequestProto(type=kind)
    )
    assert len(storages.datanodeStorageReports) == len(names)
    for name, request in (
        ("get_datanode_report", c.GetDatanodeReportRequestProto(type=kind)),
        ("get_datanode_storage_report", c.GetDatanodeStorageReportRequestProto(type=kind)),
    ):
        with pytest.raises(AccessControl):
            rig.ask(name, request, user="eve")


def test_xattrs_and_acls_can_be_read() -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    attribute = xattr.XAttrProto(namespace=xattr.XAttrProto.USER, name="color", value=b"red")
    rig.ask("set_x_attr", xattr.SetXAttrRequestProto(src="/f", xAttr=attribute, flag=1), call_id=9)
    assert list(rig.ask("get_x_attrs", xattr.GetXAttrsRequestProto(src="/f")).xAttrs) == [attribute]
    (listed,) = rig.ask("list_x_attrs", xattr.ListXAttrsRequestProto(src="/f")).xAttrs
    assert listed.name == "color"
    status = rig.ask("get_acl_status", acl.GetAclStatusRequestProto(src="/f")).result
    assert (status.owner, status.permission.perm) == ("hdfs", 0o644)


def test_storage_policies() -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    policies = rig.ask("get_storage_policies", c.GetStoragePoliciesRequestProto()).policies
    assert {"HOT", "COLD", "WARM", "ALL_SSD", "ONE_SSD", "LAZY_PERSIST"} <= {
        policy.name for policy in policies
    }
    policy = rig.ask("get_storage_policy", c.GetStoragePolicyRequestProto(path="/f"))
    assert policy.storagePolicy.name == "HOT"
    assert list(policy.storagePolicy.creationPolicy.storageTypes) == [hdfs.DISK]


def test_a_plain_file_has_no_erasure_coding_policy_and_no_zone() -> None:
    rig = with_nodes()
    make_file(rig, "/f", 10)
    ask = rig.ask
    policy = ask(
        "get_erasure_coding_policy", erasure_coding.GetErasureCodingPolicyRequestProto(src="/f")
    )
    assert not policy.HasField("ecPolicy")
    with pytest.raises(FileNotFound, match="Path not found: /no"):
        ask(
            "get_erasure_coding_policy",
            erasure_coding.GetErasureCodingPolicyRequestProto(src="/no"),
        )
    zone = ask("get_ez_for_path", encryption.GetEZForPathRequestProto(src="/f"))
    assert not zone.HasField("zone")
    zones = ask("list_encryption_zones", encryption.ListEncryptionZonesRequestProto(id=0))
    assert (list(zones.zones), zones.hasMore) == ([], False)
    changes = ask("list_reencryption_status", encryption.ListReencryptionStatusRequestProto(id=0))
    assert (list(changes.statuses), changes.hasMore) == ([], False)
    key = ask("get_data_encryption_key", c.GetDataEncryptionKeyRequestProto())
    assert not key.HasField("dataEncryptionKey")
    token = ask("get_delegation_token", security.GetDelegationTokenRequestProto(renewer="x"))
    assert not token.HasField("token")
    snapshots = ask("get_snapshottable_dir_listing", c.GetSnapshottableDirListingRequestProto())
    assert not snapshots.HasField("snapshottableDirList")
    root = ask("get_enclosing_root", c.GetEnclosingRootRequestProto(filename="/f"))
    assert root.enclosingRootPath == "/"


@pytest.mark.parametrize(
    ("handler", "request_"),
    [
        ("get_erasure_coding_policy", erasure_coding.GetErasureCodingPolicyRequestProto(src="/f")),
        ("get_ez_for_path", encryption.GetEZForPathRequestProto(src="/f")),
        ("get_enclosing_root", c.GetEnclosingRootRequestProto(filename="/f")),
    ],
)
def test_policies_and_zones_need_read_access(handler: str, request_: Any) -> None:
    rig = HandlerRig()
    make_file(rig, "/f")
    rig.ask(handler, request_, user="eve")
    private = acl.FsPermissionProto(perm=0o600)
    rig.ask("set_permission", c.SetPermissionRequestProto(src="/f", permission=private))
    with pytest.raises(AccessControl, match='user=eve, access=READ, inode="/f"'):
        rig.ask(handler, request_, user="eve")


def test_server_defaults_are_those_of_the_configuration() -> None:
    rig = HandlerRig(dfs__blocksize="1m", dfs__replication="2")
    defaults = rig.ask("get_server_defaults", c.GetServerDefaultsRequestProto()).serverDefaults
    assert (defaults.blockSize, defaults.replication) == (1 << 20, 2)
    assert defaults.checksumType == hdfs.CHECKSUM_CRC32C
    assert defaults.bytesPerChecksum == 512


@pytest.mark.parametrize(
    ("state", "told"),
    [
        (HAState.INITIALIZING, ha_service.INITIALIZING),
        (HAState.ACTIVE, ha_service.ACTIVE),
        (HAState.STANDBY, ha_service.STANDBY),
        (HAState.OBSERVER, ha_service.OBSERVER),
    ],
)
def test_the_ha_state_and_the_current_txid_can_be_read(state: HAState, told: int) -> None:
    rig = HandlerRig()
    rig.state.ha_state = state
    rig.state.applied_txid = TxId(7)
    answer = rig.ask("get_ha_service_state", c.HAServiceStateRequestProto())
    assert answer.state == told
    assert rig.ask("msync", c.MsyncRequestProto()).IsInitialized()
    txid = rig.ask("get_current_edit_log_txid", c.GetCurrentEditLogTxidRequestProto())
    assert txid.txid == 7
    with pytest.raises(AccessControl):
        rig.ask("get_current_edit_log_txid", c.GetCurrentEditLogTxidRequestProto(), user="eve")
