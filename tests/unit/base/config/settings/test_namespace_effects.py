"""The effects of keys on a NameNode's answers, each beside the answer without the key."""

from __future__ import annotations

from collections.abc import Generator
from itertools import count
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, ConfigError, IOFault, SnapshotFault
from hdfsd.base.ids import Block
from hdfsd.namenode.namespace.query import snapshot_diff
from hdfsd.namenode.namespace.query import status as query
from hdfsd.protocol.wire.messages import acl
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.small_namenode import HandlerRig, block_of, call, extended, settings
from tests.support.usage_from_scratch import check_usage

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods
CAPTURE = "dfs.namenode.snapshot.capture.openfiles"
UNCHANGED = (1 << 63) - 1
NO_TIME = (1 << 64) - 1


class Rig(HandlerRig):
    def __init__(self, keys: dict[str, str]) -> None:
        super().__init__(**keys)
        self._call_ids = count()

    def do(self, method: str, user: str = "hdfs", **fields: Any) -> Any:
        known = METHODS[method]
        return self.ask(known.handler, known.request(**fields), user, call_id=next(self._call_ids))

    def mkdirs(self, path: str, mode: int = 0o755, **more: Any) -> None:
        self.do("mkdirs", src=path, masked=permission(mode), createParent=True, **more)

    def create(self, path: str) -> None:
        self.do(
            "create",
            src=path,
            masked=permission(0o644),
            clientName="c",
            createFlag=1,
            createParent=True,
            replication=1,
            blockSize=100,
        )

    def write_block(self, path: str, previous: Block | None) -> Block:
        last = previous and extended(previous)
        block = block_of(self.do("addBlock", src=path, clientName="c", previous=last).block, 100)
        self.received(block, "d1")
        return block

    def snapshot(self, name: str) -> None:
        self.do("allowSnapshot", snapshotRoot="/d")
        self.do("createSnapshot", snapshotRoot="/d", snapshotName=name)

    def status(self, path: str) -> Any:
        return self.do("getFileInfo", src=path).fs

    def has_copy(self, path: str) -> bool:
        return self.state.namespace.lookup(path) in self.state.namespace.snapshots.versions


def permission(mode: int) -> acl.FsPermissionProto:
    return acl.FsPermissionProto(perm=mode)


def finish(work: Generator[None, None, Any]) -> Any:
    while True:
        try:
            next(work)
        except StopIteration as done:
            return done.value


def test_files_directories_and_blocks_count_as_objects() -> None:
    rig = Rig({"dfs.namenode.max.objects": "4"})
    rig.add_nodes("d1")
    rig.create("/d/f")
    block = rig.write_block("/d/f", None)
    refused = "Exceeded the configured number of objects 4 in the filesystem."
    for more in (
        lambda: rig.mkdirs("/e"),
        lambda: rig.create("/g"),
        lambda: rig.write_block("/d/f", block),
    ):
        with pytest.raises(IOFault, match=refused):
            more()
    rig.do("delete", src="/d/f", recursive=False)
    rig.mkdirs("/e")


@pytest.mark.parametrize(
    ("keys", "copied_at_once", "length"),
    [({}, False, 300), ({CAPTURE: "true"}, True, 100), ({CAPTURE: "false"}, False, 300)],
)
def test_an_open_file_in_a_snapshot(
    keys: dict[str, str], copied_at_once: bool, length: int
) -> None:
    rig = Rig(keys)
    rig.add_nodes("d1")
    rig.create("/outside")
    rig.create("/d/f")
    second = rig.write_block("/d/f", rig.write_block("/d/f", None))
    rig.snapshot("s")
    assert (rig.has_copy("/d/f"), rig.has_copy("/outside")) == (copied_at_once, False)
    third = rig.write_block("/d/f", second)
    assert rig.do("complete", src="/d/f", clientName="c", last=extended(third)).result
    rig.do("delete", src="/d/f", recursive=False)
    standby = HandlerRig(active=False)  # The edits decide, not the keys of the standby.
    rig.replay_into(standby)
    for state in (rig.state, standby.state):
        assert query.file_status(state.namespace, None, "/d/.snapshot/s/f").length == length
        assert state.namespace.blocks.total == len(state.blocks.blocks) == length // 100
        check_usage(state.namespace)
    rig.do("deleteSnapshot", snapshotRoot="/d", snapshotName="s")
    assert len(rig.state.blocks.blocks) == 0


@pytest.mark.parametrize("skips", [False, True])
def test_an_access_time_in_a_snapshot(skips: bool) -> None:
    rig = Rig({"dfs.namenode.snapshot.skip.capture.accesstime-only-change": str(skips)})
    rig.create("/d/f")
    rig.do("setTimes", src="/d/f", mtime=1, atime=1)
    rig.snapshot("s")
    rig.do("setTimes", src="/d/f", mtime=NO_TIME, atime=2)
    assert rig.has_copy("/d/f") != skips
    rig.do("setTimes", src="/d/f", mtime=3, atime=3)
    kept = rig.status("/d/.snapshot/s/f")
    assert (kept.modification_time, kept.access_time) == (1, 2 if skips else 1)


def test_a_difference_below_the_snapshottable_directory() -> None:
    def difference(keys: dict[str, str], path: str) -> str:
        rig = Rig(keys)
        rig.mkdirs("/d/sub")
        rig.snapshot("s")
        return finish(snapshot_diff.report(rig.state.namespace, None, path, "s", "")).snapshotRoot

    off = {"dfs.namenode.snapshotdiff.allow.snap-root-descendant": "false"}
    assert difference({}, "/d/sub") == difference(off, "/d") == "/d"
    with pytest.raises(SnapshotFault, match=r"not a snapshottable directory: /d/sub$"):
        difference(off, "/d/sub")


@pytest.mark.parametrize("allowed", [False, True])
def test_the_owner_of_the_parent_sets_quotas(allowed: bool) -> None:
    rig = Rig({"dfs.permissions.allow.owner.set.quota": str(allowed)})
    rig.mkdirs("/team/a")
    rig.do("setOwner", src="/team", username="ann")
    rig.do("setOwner", src="/team/a", username="bob")

    def set_quota(user: str, path: str) -> str:
        try:
            rig.do("setQuota", user, path=path, namespaceQuota=7, storagespaceQuota=UNCHANGED)
        except AccessControl as error:
            return error.message
        return "set"

    refusal = "owner of parent folder privilege" if allowed else "Superuser privilege is required"
    for user, path in (("bob", "/team/a"), ("ann", "/team"), ("ann", "/")):
        assert refusal in set_quota(user, path)
    assert (set_quota("ann", "/team/a") == "set") == allowed
    assert len(rig.state.namespace.quotas) == 1 + allowed
    assert set_quota("hdfs", "/team") == "set"


def test_a_summary_that_checks_first_obeys_sticky_bits() -> None:
    def directories(keys: dict[str, str], mode: int) -> int:
        rig = Rig(keys)
        rig.mkdirs("/d/sub")
        rig.do("setPermission", src="/d", permission=permission(mode))
        who = rig.context.who(call(user="ann").caller)
        return finish(query.content_summary(rig.state.namespace, who, "/d")).directoryCount

    key = "dfs.permissions.ContentSummary.subAccess"
    accepted = {key: "true", "hdfsd.unprotected.accepted": key}
    assert directories({}, 0o1777) == directories(accepted, 0o1777) == 2
    assert directories({key: "true"}, 0o755) == 2
    for mode, text in ((0o1777, "sticky bit"), (0o711, "access=READ_EXECUTE")):
        with pytest.raises(AccessControl, match=text):
            directories({key: "true"}, mode)


@pytest.mark.parametrize(("enabled", "mode"), [("true", 0o777), ("false", 0o700)])
def test_a_default_acl_replaces_the_umask(enabled: str, mode: int) -> None:
    rig = Rig({"dfs.namenode.posix.acl.inheritance.enabled": enabled})
    rig.mkdirs("/d", 0o777)
    entry = acl.AclEntryProto(type="USER", scope="DEFAULT", permissions="PERM_ALL", name="ann")
    rig.do("modifyAclEntries", src="/d", aclSpec=[entry])
    rig.mkdirs("/d/sub", 0o700, unmasked=permission(0o777))
    assert rig.status("/d/sub").permission.perm & 0o777 == mode


def test_the_open_files_of_one_reply() -> None:
    rig = Rig({"dfs.namenode.list.openfiles.num.responses": "2"})
    for name in "abc":
        rig.create(f"/{name}")
    first = rig.do("listOpenFiles", id=0)
    rest = rig.do("listOpenFiles", id=first.entries[-1].id)
    assert [(len(one.entries), one.hasMore) for one in (first, rest)] == [(2, True), (1, False)]


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("dfs.namenode.max.objects", "-1"),
        ("dfs.namenode.startup.delay.block.deletion.sec", "soon"),
        ("dfs.namenode.list.openfiles.num.responses", "0"),
        ("dfs.namenode.edit.log.autoroll.multiplier.threshold", "-2"),
        ("dfs.namenode.edit.log.autoroll.check.interval.ms", "0"),
        ("dfs.namenode.edits.dir.required", "/elsewhere"),
        ("dfs.namenode.storage.dir.perm", "rwx"),
        (CAPTURE, "perhaps"),
    ],
)
def test_a_bad_value_is_refused_by_its_key(key: str, value: str) -> None:
    with pytest.raises(ConfigError, match=key):
        settings(**{key: value})


def test_required_edits_directories_may_be_uris_or_the_shared_edits() -> None:
    required = "file:///name/, qjournal://j1:8485;j2:8485;j3:8485/ns1"
    found = settings(ha=True, dfs__namenode__edits__dir__required=required)
    assert found.required_edits_dirs == ("/name",)
