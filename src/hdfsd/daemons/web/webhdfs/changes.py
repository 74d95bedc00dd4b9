"""Core. The operations of WebHDFS that change files, directories, their permissions and quotas.

Texts and replies are those of Hadoop's NamenodeWebHdfsMethods.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from hdfsd.base.errors import IllegalArgument
from hdfsd.client.acl_texts import parse_acl_spec
from hdfsd.daemons.web.webhdfs.parameters import LONG_MAX
from hdfsd.daemons.web.webhdfs.steps import (
    DONE,
    DONE_OTHERWISE,
    Asked,
    Operation,
    Rpc,
    Steps,
    changes,
    reads,
    result_of,
)
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import Message, acl, client_namenode, erasure_coding, hdfs

DIRECTORY_MODE, LINK_MODE = 0o755, 0o777
_protocol = client_namenode


def _permission(mode: int | None) -> acl.FsPermissionProto:
    return acl.FsPermissionProto(perm=DIRECTORY_MODE if mode is None else mode)


def _make_directories(asked: Asked) -> Message:
    unmasked = asked.values["unmaskedpermission"]
    return _protocol.MkdirsRequestProto(
        src=asked.path,
        masked=_permission(asked.values["permission"]),
        createParent=True,
        unmasked=None if unmasked is None else _permission(unmasked),
    )


def _link(asked: Asked) -> Message:
    return _protocol.CreateSymlinkRequestProto(
        target=asked.values["destination"],
        link=asked.path,
        dirPerm=_permission(LINK_MODE),
        createParent=asked.values["createparent"],
    )


def _rename(asked: Asked) -> Steps:
    source, target = asked.path, asked.values["destination"]
    options = asked.values["renameoptions"]
    if not options:
        response = yield Rpc("rename", _protocol.RenameRequestProto(src=source, dst=target))
        return result_of(response, asked)
    yield Rpc(
        "rename2",
        _protocol.Rename2RequestProto(
            src=source,
            dst=target,
            overwriteDest="OVERWRITE" in options,
            moveToTrash="TO_TRASH" in options,
        ),
    )
    return DONE


def _set_replication(asked: Asked) -> Steps:
    """Sets the replication. Without a number, the NameNode's own default applies."""
    replication = asked.values["replication"]
    if replication is None:
        defaults = yield Rpc("getServerDefaults", _protocol.GetServerDefaultsRequestProto())
        replication = defaults.serverDefaults.replication
    response = yield Rpc(
        "setReplication",
        _protocol.SetReplicationRequestProto(src=asked.path, replication=replication),
    )
    return result_of(response, asked)


def _set_owner(asked: Asked) -> Message:
    owner, group = asked.values["owner"], asked.values["group"]
    if owner is None and group is None:
        raise IllegalArgument("Both owner and group are empty.")
    return _protocol.SetOwnerRequestProto(src=asked.path, username=owner, groupname=group)


def _set_times(asked: Asked) -> Message:
    return _protocol.SetTimesRequestProto(
        src=asked.path,
        mtime=uint64(asked.values["modificationtime"]),
        atime=uint64(asked.values["accesstime"]),
    )


def _set_quota(asked: Asked) -> Message:
    return _protocol.SetQuotaRequestProto(
        path=asked.path,
        namespaceQuota=uint64(asked.values["namespacequota"]),
        storagespaceQuota=uint64(asked.values["storagespacequota"]),
    )


def _set_type_quota(asked: Asked) -> Message:
    kind = asked.values["storagetype"].upper()
    if kind not in hdfs.StorageTypeProto.keys():  # noqa: SIM118 - not a mapping
        raise IllegalArgument(f"No enum constant org.apache.hadoop.fs.StorageType.{kind}")
    return _protocol.SetQuotaRequestProto(
        path=asked.path,
        namespaceQuota=LONG_MAX,
        storagespaceQuota=uint64(asked.values["storagespacequota"]),
        storageType=kind,
    )


def _acl(make: Callable[..., Message], *, with_permissions: bool) -> Callable[[Asked], Message]:
    def request(asked: Asked) -> Message:
        entries = parse_acl_spec(asked.values["aclspec"], with_permissions=with_permissions)
        return make(src=asked.path, aclSpec=entries)

    return request


def _set_policy(asked: Asked) -> Message:
    name = asked.values["storagepolicy"]
    if name is None:
        raise IllegalArgument("Storage policy name is empty.")
    return _protocol.SetStoragePolicyRequestProto(src=asked.path, policyName=name)


def _concat(asked: Asked) -> Message:
    sources = asked.values["sources"].rstrip(",").split(",")
    return _protocol.ConcatRequestProto(trg=asked.path, srcs=sources)


def _truncate(asked: Asked) -> Message:
    return _protocol.TruncateRequestProto(
        src=asked.path, newLength=asked.values["newlength"], clientName=asked.client_name
    )


def _src(make: Callable[..., Message]) -> Callable[[Asked], Message]:
    """Returns a builder for the request of an RPC that needs only a path."""
    return lambda asked: make(src=asked.path)


def _named_policy(make: Callable[..., Message]) -> Callable[[Asked], Message]:
    return lambda asked: make(ecPolicyName=asked.values["ecpolicy"])


def _set_erasure_coding(asked: Asked) -> Message:
    return erasure_coding.SetErasureCodingPolicyRequestProto(
        src=asked.path, ecPolicyName=asked.values["ecpolicy"]
    )


def _delete(asked: Asked) -> Message:
    return _protocol.DeleteRequestProto(src=asked.path, recursive=asked.values["recursive"])


def _set_permission(asked: Asked) -> Any:
    permission = _permission(asked.values["permission"])
    return _protocol.SetPermissionRequestProto(src=asked.path, permission=permission)


PUTS: Mapping[str, Operation] = {
    "MKDIRS": reads("mkdirs", _make_directories, result_of),
    "CREATESYMLINK": changes("createSymlink", _link, "destination"),
    "RENAME": Operation(_rename, ("destination",)),
    "SETREPLICATION": Operation(_set_replication),
    "SETOWNER": changes("setOwner", _set_owner),
    "SETPERMISSION": changes("setPermission", _set_permission),
    "SETTIMES": changes("setTimes", _set_times),
    "SETQUOTA": changes("setQuota", _set_quota),
    "SETQUOTABYSTORAGETYPE": changes("setQuota", _set_type_quota, "storagetype"),
    "MODIFYACLENTRIES": changes(
        "modifyAclEntries", _acl(acl.ModifyAclEntriesRequestProto, with_permissions=True), "aclspec"
    ),
    "REMOVEACLENTRIES": changes(
        "removeAclEntries",
        _acl(acl.RemoveAclEntriesRequestProto, with_permissions=False),
        "aclspec",
    ),
    "SETACL": changes("setAcl", _acl(acl.SetAclRequestProto, with_permissions=True), "aclspec"),
    "REMOVEDEFAULTACL": changes("removeDefaultAcl", _src(acl.RemoveDefaultAclRequestProto)),
    "REMOVEACL": changes("removeAcl", _src(acl.RemoveAclRequestProto)),
    "SETSTORAGEPOLICY": changes("setStoragePolicy", _set_policy),
    "SATISFYSTORAGEPOLICY": changes(
        "satisfyStoragePolicy", _src(_protocol.SatisfyStoragePolicyRequestProto)
    ),
    "SETECPOLICY": changes("setErasureCodingPolicy", _set_erasure_coding, "ecpolicy"),
    "ENABLEECPOLICY": changes(
        "enableErasureCodingPolicy",
        _named_policy(erasure_coding.EnableErasureCodingPolicyRequestProto),
        "ecpolicy",
    ),
    "DISABLEECPOLICY": changes(
        "disableErasureCodingPolicy",
        _named_policy(erasure_coding.DisableErasureCodingPolicyRequestProto),
        "ecpolicy",
    ),
}
"""The PUT operations on files and directories, by name."""
POSTS: Mapping[str, Operation] = {
    "CONCAT": changes("concat", _concat, "sources", reply=DONE_OTHERWISE),
    "TRUNCATE": reads("truncate", _truncate, result_of, "newlength"),
    "UNSETSTORAGEPOLICY": changes(
        "unsetStoragePolicy",
        _src(_protocol.UnsetStoragePolicyRequestProto),
        reply=DONE_OTHERWISE,
    ),
    "UNSETECPOLICY": changes(
        "unsetErasureCodingPolicy",
        _src(erasure_coding.UnsetErasureCodingPolicyRequestProto),
        reply=DONE_OTHERWISE,
    ),
}
DELETES: Mapping[str, Operation] = {"DELETE": reads("delete", _delete, result_of)}
