"""Names and attributes: a refused call changes nothing, a retry is not executed again, and a
standby replays the same result."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.base.errors import (
    AccessControl,
    FileNotFound,
    IOFault,
    PathIsNotEmptyDirectory,
    RemoteFault,
    SafeModeFault,
    StandbyError,
    UnresolvedPath,
)
from hdfsd.protocol.wire.messages import acl, client_namenode, hdfs, xattr
from tests.support.fakes.small_namenode import HandlerRig

c = client_namenode
UNSET = (1 << 64) - 1
"""-1 in an unsigned field."""


def perm(mode: int) -> acl.FsPermissionProto:
    return acl.FsPermissionProto(perm=mode)


def acl_entry(name: str, permissions: int = 4) -> acl.AclEntryProto:
    return acl.AclEntryProto(
        type=acl.AclEntryProto.USER,
        scope=acl.AclEntryProto.ACCESS,
        permissions=permissions,
        name=name,
    )


def color(value: bytes = b"red") -> xattr.XAttrProto:
    return xattr.XAttrProto(namespace=xattr.XAttrProto.USER, name="color", value=value)


def mkdirs(path: str, mode: int = 0o755) -> c.MkdirsRequestProto:
    return c.MkdirsRequestProto(src=path, masked=perm(mode), createParent=True)


def create(path: str) -> c.CreateRequestProto:
    return c.CreateRequestProto(
        src=path,
        masked=perm(0o644),
        clientName="c1",
        createFlag=1,
        createParent=True,
        replication=3,
        blockSize=128,
    )


def furnished(**options: Any) -> HandlerRig:
    """/d with a subdirectory and a closed file; only the owner, the superuser, may write."""
    rig = HandlerRig(**options)
    rig.ask("mkdirs", mkdirs("/d/sub"))
    rig.ask("create", create("/d/file"), call_id=1)
    rig.ask("complete", c.CompleteRequestProto(src="/d/file", clientName="c1"))
    rig.ask("set_acl", acl.SetAclRequestProto(src="/d/sub", aclSpec=full_acl()))
    rig.ask(
        "set_x_attr", xattr.SetXAttrRequestProto(src="/d/sub", xAttr=color(), flag=1), call_id=2
    )
    return rig


def full_acl() -> list[acl.AclEntryProto]:
    kinds = (acl.AclEntryProto.USER, acl.AclEntryProto.GROUP, acl.AclEntryProto.OTHER)
    base = [
        acl.AclEntryProto(type=kind, scope=acl.AclEntryProto.ACCESS, permissions=5)
        for kind in kinds
    ]
    return [*base, acl_entry("bob")]


REQUESTS: dict[str, tuple[Any, str]] = {
    "mkdirs": (mkdirs("/d/new"), "Cannot create directory /d/new"),
    "rename": (c.RenameRequestProto(src="/d/file", dst="/d/other"), "Cannot rename /d/file"),
    "rename2": (
        c.Rename2RequestProto(src="/d/file", dst="/d/other", overwriteDest=False),
        "Cannot rename /d/file",
    ),
    "delete": (c.DeleteRequestProto(src="/d/file", recursive=False), "Cannot delete /d/file"),
    "set_permission": (
        c.SetPermissionRequestProto(src="/d/file", permission=perm(0o600)),
        "Cannot set permission for /d/file",
    ),
    "set_owner": (
        c.SetOwnerRequestProto(src="/d/file", username="bob"),
        "Cannot set owner for /d/file",
    ),
    "set_times": (
        c.SetTimesRequestProto(src="/d/file", mtime=5, atime=UNSET),
        "Cannot set times /d/file",
    ),
    "set_replication": (
        c.SetReplicationRequestProto(src="/d/file", replication=2),
        "Cannot set replication for /d/file",
    ),
    "set_quota": (
        c.SetQuotaRequestProto(path="/d", namespaceQuota=9, storagespaceQuota=UNSET),
        "Cannot set quota on /d",
    ),
    "set_storage_policy": (
        c.SetStoragePolicyRequestProto(src="/d", policyName="COLD"),
        "Cannot set storage policy for /d",
    ),
    "unset_storage_policy": (
        c.UnsetStoragePolicyRequestProto(src="/d"),
        "Cannot unset storage policy for /d",
    ),
    "modify_acl_entries": (
        acl.ModifyAclEntriesRequestProto(src="/d/sub", aclSpec=[acl_entry("eve")]),
        "Cannot modify ACL entries on /d/sub",
    ),
    "remove_acl_entries": (
        acl.RemoveAclEntriesRequestProto(src="/d/sub", aclSpec=[acl_entry("bob", 0)]),
        "Cannot remove ACL entries on /d/sub",
    ),
    "remove_default_acl": (
        acl.RemoveDefaultAclRequestProto(src="/d/sub"),
        "Cannot remove default ACL entries on /d/sub",
    ),
    "remove_acl": (acl.RemoveAclRequestProto(src="/d/sub"), "Cannot remove ACL on /d/sub"),
    "set_acl": (
        acl.SetAclRequestProto(src="/d/sub", aclSpec=full_acl()[:3]),
        "Cannot set ACL on /d/sub",
    ),
    "set_x_attr": (
        xattr.SetXAttrRequestProto(src="/d/sub", xAttr=color(b"blue"), flag=2),
        "Cannot set XAttr on /d/sub",
    ),
    "remove_x_attr": (
        xattr.RemoveXAttrRequestProto(src="/d/sub", xAttr=color()),
        "Cannot remove XAttr entry on /d/sub",
    ),
}
AT_MOST_ONCE = ("rename", "rename2", "delete", "set_x_attr", "remove_x_attr")


@pytest.mark.parametrize("name", REQUESTS)
def test_safe_mode_refuses_and_nothing_changes(name: str) -> None:
    rig, (request, text) = furnished(), REQUESTS[name]
    rig.state.blocks.safe_mode.enter()
    before = rig.dump()
    with pytest.raises(SafeModeFault) as caught:
        rig.ask(name, request)
    assert caught.value.message.startswith(f"{text}. Name node is in safe mode.\n")
    assert rig.dump() == before


@pytest.mark.parametrize("name", REQUESTS)
def test_an_unauthorized_user_is_refused_and_nothing_changes(name: str) -> None:
    rig, (request, _) = furnished(), REQUESTS[name]
    before = rig.dump()
    with pytest.raises(AccessControl):
        rig.ask(name, request, user="eve", call_id=3)
    assert rig.dump() == before


@pytest.mark.parametrize("name", REQUESTS)
def test_a_closed_log_refuses_and_nothing_changes(name: str) -> None:
    """The handler started before the NameNode became standby."""
    rig, (request, _) = furnished(), REQUESTS[name]
    rig.state.log = None
    before = rig.dump()
    with pytest.raises(StandbyError):
        rig.ask(name, request, call_id=3)
    assert rig.dump() == before


@pytest.mark.parametrize("name", REQUESTS)
def test_a_standby_that_replays_a_change_has_the_same_state(name: str) -> None:
    rig, (request, _) = furnished(), REQUESTS[name]
    logged = len(rig.log.frames)
    answer = rig.ask(name, request, call_id=3)
    assert answer.IsInitialized()
    standby = HandlerRig(active=False)
    rig.replay_into(standby)
    assert len(rig.log.frames) >= logged
    assert standby.dump()[:-1] == rig.dump()[:-1]
    assert standby.state.applied_txid == rig.state.applied_txid


@pytest.mark.parametrize("name", AT_MOST_ONCE)
def test_a_retry_is_answered_here_and_after_a_failover(name: str) -> None:
    rig, (request, _) = furnished(), REQUESTS[name]
    answer = rig.ask(name, request, call_id=3)
    standby = HandlerRig(active=False)
    rig.replay_into(standby)
    standby.activate()
    for namenode in (rig, standby):
        before = namenode.dump()
        namenode.state.blocks.safe_mode.enter()
        assert namenode.ask(name, request, call_id=3) == answer
        assert namenode.dump() == before


@pytest.mark.parametrize("name", ["rename", "rename2", "delete", "remove_x_attr"])
def test_a_call_with_a_new_id_is_executed_again(name: str) -> None:
    rig, (request, _) = furnished(), REQUESTS[name]
    first = rig.ask(name, request, call_id=3)
    try:
        assert rig.ask(name, request, call_id=4) != first
    except RemoteFault:
        pass


def test_a_refusal_is_not_kept_in_the_retry_cache() -> None:
    rig = furnished()
    request = c.DeleteRequestProto(src="/d", recursive=False)
    with pytest.raises(PathIsNotEmptyDirectory):
        rig.ask("delete", request, call_id=3)
    rig.ask("delete", c.DeleteRequestProto(src="/d/sub", recursive=True), call_id=4)
    rig.ask("delete", c.DeleteRequestProto(src="/d/file", recursive=True), call_id=5)
    assert rig.ask("delete", request, call_id=3).result


def test_a_call_whose_result_is_false_logs_no_change() -> None:
    rig = furnished()
    before = rig.log.changes()
    assert not rig.ask("delete", c.DeleteRequestProto(src="/no", recursive=True)).result
    assert not rig.ask("rename", c.RenameRequestProto(src="/no", dst="/d/x")).result
    assert not rig.ask(
        "set_replication", c.SetReplicationRequestProto(src="/d", replication=2)
    ).result
    assert rig.log.changes() == before


def test_set_times_keeps_a_time_that_is_given_as_minus_one() -> None:
    rig = furnished()

    def times() -> tuple[int, int]:
        info = rig.ask("get_file_info", c.GetFileInfoRequestProto(src="/d/file")).fs
        return info.modification_time, info.access_time

    _, atime = times()
    rig.ask("set_times", c.SetTimesRequestProto(src="/d/file", mtime=5, atime=UNSET))
    assert times() == (5, atime)
    rig.ask("set_times", c.SetTimesRequestProto(src="/d/file", mtime=UNSET, atime=6))
    assert times() == (5, 6)
    logged = rig.log.changes()
    rig.ask("set_times", c.SetTimesRequestProto(src="/d/file", mtime=UNSET, atime=UNSET))
    assert (times(), rig.log.changes()) == ((5, 6), logged)


def test_owner_and_group_can_be_set_separately() -> None:
    rig = furnished()
    rig.ask("set_owner", c.SetOwnerRequestProto(src="/d/file", groupname="ops"))
    rig.ask("set_owner", c.SetOwnerRequestProto(src="/d/file", username="bob"))
    info = rig.ask("get_file_info", c.GetFileInfoRequestProto(src="/d/file")).fs
    assert (info.owner, info.group) == ("bob", "ops")


def test_quotas_by_storage_type_leave_the_other_quotas() -> None:
    rig = furnished()
    rig.ask("set_quota", c.SetQuotaRequestProto(path="/d", namespaceQuota=9, storagespaceQuota=900))
    rig.ask(
        "set_quota",
        c.SetQuotaRequestProto(
            path="/d", namespaceQuota=1, storagespaceQuota=70, storageType=hdfs.SSD
        ),
    )
    asked = rig.ask("get_quota_usage", c.GetQuotaUsageRequestProto(path="/d"))
    usage = asked.usage
    assert (usage.quota, usage.spaceQuota) == (9, 900)
    assert [(q.type, q.quota) for q in usage.typeQuotaInfos.typeQuotaInfo if q.quota == 70] == [
        (hdfs.SSD, 70)
    ]
    # Old clients can't parse the newer types, so a reply names them only if they are in use.
    old_types = [hdfs.SSD, hdfs.DISK, hdfs.ARCHIVE]
    assert [q.type for q in usage.typeQuotaInfos.typeQuotaInfo] == old_types
    request = c.SetQuotaRequestProto(
        path="/d", namespaceQuota=1, storagespaceQuota=0, storageType=hdfs.NVDIMM
    )
    rig.ask("set_quota", request)
    usage = rig.ask("get_quota_usage", c.GetQuotaUsageRequestProto(path="/d")).usage
    assert [q.type for q in usage.typeQuotaInfos.typeQuotaInfo] == [*old_types, hdfs.NVDIMM]


@pytest.mark.parametrize(
    ("name", "request_of"),
    [
        ("set_permission", lambda p: c.SetPermissionRequestProto(src=p, permission=perm(0o600))),
        ("set_owner", lambda p: c.SetOwnerRequestProto(src=p, username="bob")),
        ("set_times", lambda p: c.SetTimesRequestProto(src=p, mtime=1, atime=1)),
        ("set_storage_policy", lambda p: c.SetStoragePolicyRequestProto(src=p, policyName="HOT")),
        ("remove_acl", lambda p: acl.RemoveAclRequestProto(src=p)),
        (
            "set_x_attr",
            lambda p: xattr.SetXAttrRequestProto(src=p, xAttr=color(), flag=1),
        ),
    ],
)
def test_attributes_of_a_missing_path_cannot_be_set(
    name: str, request_of: Callable[[str], Any]
) -> None:
    rig = furnished()
    before = rig.dump()
    with pytest.raises(FileNotFound):
        rig.ask(name, request_of("/no"))
    assert rig.dump() == before


def test_creating_a_symbolic_link_is_refused() -> None:
    rig = furnished()
    before = rig.dump()
    with pytest.raises((RemoteFault, UnresolvedPath, IOFault)):
        rig.ask(
            "create_symlink",
            c.CreateSymlinkRequestProto(
                target="/d/file", link="/l", dirPerm=perm(0o755), createParent=True
            ),
        )
    assert rig.dump() == before
