"""Core. The status of files and directories as JSON (JsonUtil.toJsonMap of an HdfsFileStatus)."""

from __future__ import annotations

import json
from functools import lru_cache
from json.encoder import encode_basestring
from typing import Any

from hdfsd.protocol.erasure.policies import completed
from hdfsd.protocol.wire.messages import hdfs

Status = hdfs.HdfsFileStatusProto
TYPES = {Status.IS_DIR: "DIRECTORY", Status.IS_FILE: "FILE", Status.IS_SYMLINK: "SYMLINK"}
FLAGS = (
    (Status.HAS_ACL, "aclBit"),
    (Status.HAS_CRYPT, "encBit"),
    (Status.HAS_EC, "ecBit"),
    (Status.SNAPSHOT_ENABLED, "snapshotEnabled"),
)
MODE = 0o1777
NAMES_KEPT = 4096
"""The number of owner and group names whose JSON is cached."""


def name_text(name: bytes) -> str:
    """Decodes a name for JSON, replacing the bytes that are not UTF-8."""
    return name.decode("utf-8", "replace")


def file_status(status: Status) -> dict[str, Any]:
    """Returns the FileStatus of an inode."""
    shown: dict[str, Any] = {
        "accessTime": status.access_time,
        "blockSize": status.blocksize,
        "childrenNum": status.childrenNum,
        "fileId": status.fileId,
        "group": status.group,
        "length": status.length,
        "modificationTime": status.modification_time,
        "owner": status.owner,
        "pathSuffix": name_text(status.path),
        "permission": f"{status.permission.perm & MODE:o}",
        "replication": status.block_replication,
        "storagePolicy": status.storagePolicy,
        "type": TYPES[status.fileType],
    }
    if status.flags:
        shown |= {name: True for flag, name in FLAGS if status.flags & flag}
    if status.fileType == Status.IS_SYMLINK:
        shown["symlink"] = name_text(status.symlink)
    if status.HasField("ecPolicy"):
        policy = completed(status.ecPolicy)
        shown["ecPolicy"], shown["ecPolicyObj"] = policy.name, _policy(policy)
    return shown


_quoted = lru_cache(NAMES_KEPT)(encode_basestring)


def file_status_text(status: Status) -> str:
    """Returns `file_status` as JSON text. This is several times as fast, for long listings."""
    if status.flags or status.fileType == Status.IS_SYMLINK:
        return json.dumps(file_status(status), ensure_ascii=False, separators=(",", ":"))
    return (
        f'{{"accessTime":{status.access_time},"blockSize":{status.blocksize},'
        f'"childrenNum":{status.childrenNum},"fileId":{status.fileId},'
        f'"group":{_quoted(status.group)},"length":{status.length},'
        f'"modificationTime":{status.modification_time},"owner":{_quoted(status.owner)},'
        f'"pathSuffix":{encode_basestring(name_text(status.path))},'
        f'"permission":"{status.permission.perm & MODE:o}",'
        f'"replication":{status.block_replication},'
        f'"storagePolicy":{status.storagePolicy},"type":"{TYPES[status.fileType]}"}}'
    )


def _policy(policy: hdfs.ErasureCodingPolicyProto) -> dict[str, Any]:
    """Describes an erasure coding policy, like JsonUtil.getEcPolicyAsMap."""
    return {
        "cellSize": policy.cellSize,
        "codecName": policy.schema.codecName,
        "extraOptions": options_of(policy),
        "id": policy.id,
        "name": policy.name,
        "numDataUnits": policy.schema.dataUnits,
        "numParityUnits": policy.schema.parityUnits,
    }


def options_of(policy: hdfs.ErasureCodingPolicyProto) -> dict[str, str]:
    return {option.key: option.value for option in policy.schema.options}
