"""Adapter. `hdfsd dfsadmin -setQuota` and its siblings: quotas of directories (DFSAdmin)."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence

from hdfsd.base.command_parser import parse_by_name, parse_options_first
from hdfsd.base.command_syntax import (
    MANY,
    Argument,
    Option,
    Source,
    Syntax,
)
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.base.java.formats import LONG_MAX, NotANumber, long_of
from hdfsd.client.fs.filesystems import QUOTA_TYPES, STORAGE_TYPES, FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.hadoop_versions import SINCE, too_old
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.tools.console.daemon_calls import FAILED, Command, must_be_hdfs
from hdfsd.tools.console.paths_and_commands import expand, message_of

QUOTA_HELP = """Limits the number of names in each directory tree, the directory itself included.
\tThe quota may have a suffix of k, m, g, t, p or e."""
CLEAR_QUOTA_HELP = "Removes the limit on the number of names."
SPACE_HELP = """Limits the bytes of all replicas in each directory tree.
\tA file of 1 GB with 3 replicas takes 3 GB. The quota may have a suffix: 50t is 50 TB.
\tWith -storageType, only replicas on NVDIMM, SSD, DISK, ARCHIVE or PROVIDED count."""
CLEAR_SPACE_HELP = "Removes the limit on space, or the one for a type of storage."
STORAGE_TYPE = Option("-storageType", Argument("<storagetype>", tuple(QUOTA_TYPES)))
_QUOTA = Argument("<quota>")
_DIRECTORIES = Argument("<dirname>...<dirname>", Source.PATHS, repeated=True)
SET, CLEAR = Syntax(_QUOTA, _DIRECTORIES), Syntax(_DIRECTORIES)
SET_SPACE = Syntax(_QUOTA, STORAGE_TYPE, _DIRECTORIES)
CLEAR_SPACE = Syntax(STORAGE_TYPE, _DIRECTORIES)
ANY_COUNT = range(MANY)
"""The word counts of commands that check their arguments themselves, with other messages."""
RESET, KEEP = -1, LONG_MAX
"""The values that remove a quota and leave it unchanged (HdfsConstants.QUOTA_RESET,
QUOTA_DONT_SET)."""


def run_set(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    quota, *paths = parse_options_first(SET, words).arguments
    names = _number(quota)
    if names <= 0 and names != RESET:
        raise UsageError(f"Invalid values for quota : {names} and {KEEP}")
    return _set(filesystems, "setQuota", paths, _request(names, KEEP))


def run_clear(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    paths = parse_options_first(CLEAR, words).arguments
    return _set(filesystems, "clrQuota", paths, _request(RESET, KEEP))


def run_set_space(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    quota, *paths = parse_options_first(SET, words).arguments
    space = _number(quota, f'"{quota.strip()}" is not a valid value for a quota.')
    line = parse_by_name(SET_SPACE, paths)
    kind, paths = line.get(STORAGE_TYPE.name), line.arguments
    if kind is None:
        if space < 0 and space != RESET:
            raise UsageError(f"Invalid values for quota : {KEEP} and {space}")
        return _set(filesystems, "setSpaceQuota", paths, _request(KEEP, space))
    if kind.upper() not in STORAGE_TYPES:
        raise UsageError(
            f"Storage type {kind} is not available. Available storage types are"
            f" [{', '.join(QUOTA_TYPES)}]"
        )
    if space <= 0 and space != RESET:
        raise UsageError(f"Invalid values for quota :{space}")
    return _set(filesystems, "setSpaceQuota", paths, _request(KEEP, space, kind.upper()))


def run_clear_space(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    # The option is only valid as the first word.
    line = parse_by_name(CLEAR_SPACE if STORAGE_TYPE.name in words[:1] else CLEAR, words)
    kind = line.get(STORAGE_TYPE.name)
    paths = parse_options_first(CLEAR, line.arguments).arguments
    if kind is not None and kind.upper() not in STORAGE_TYPES:
        raise UsageError(f"No enum constant org.apache.hadoop.fs.StorageType.{kind.upper()}")
    request = _request(KEEP, RESET, kind.upper() if kind else None)
    return _set(filesystems, "clrSpaceQuota", paths, request)


def _number(text: str, if_no_number: str = "") -> int:
    try:
        return long_of(text)
    except NotANumber as error:
        raise UsageError(if_no_number or str(error)) from None
    except ValueError as error:
        raise UsageError(str(error)) from None


def _request(
    names: int, space: int, storage_type: str | None = None
) -> client_namenode.SetQuotaRequestProto:
    """Returns the request for these quotas. The caller sets its path."""
    request = client_namenode.SetQuotaRequestProto(
        namespaceQuota=uint64(names), storagespaceQuota=uint64(space)
    )
    if storage_type == "RAM_DISK":
        raise UsageError("Don't support Quota for storage type : RAM_DISK")
    if storage_type is not None:
        request.storageType = hdfs.StorageTypeProto.Value(storage_type)  # type: ignore[assignment]
    return request


def _require_storage_type(filesystem: HdfsFileSystem, kind: int) -> None:
    """Raises Unsupported for a storage type that the NameNode does not know. It would ignore the
    type, and change the quota of all space."""
    name = hdfs.StorageTypeProto.Name(kind)
    if (value := f"StorageTypeProto.{name}") in SINCE:
        request = client_namenode.GetStoragePoliciesRequestProto()
        policies = filesystem.call_active("getStoragePolicies", request).policies
        if not any(kind in policy.creationPolicy.storageTypes for policy in policies):
            raise too_old(f"the storage type {name}", value)


def _set(
    filesystems: FileSystems,
    command: str,
    paths: Sequence[str],
    request: client_namenode.SetQuotaRequestProto,
) -> int | None:
    """Sends the request for each path, and continues with the next path after an error."""
    code = None
    for path in paths:
        try:
            for item in expand(filesystems, path):
                request.path = item.path
                filesystem = must_be_hdfs(item.filesystem)
                _require_storage_type(filesystem, request.storageType)
                filesystem.call_active("setQuota", request)
        except UsageError:
            raise
        except HdfsdError as error:
            print(f"{command}: {message_of(error)}", file=sys.stderr)
            code = FAILED
    return code


COMMANDS: Mapping[str, Command] = {
    "-setQuota": Command(SET, run_set, QUOTA_HELP, ANY_COUNT),
    "-clrQuota": Command(CLEAR, run_clear, CLEAR_QUOTA_HELP, ANY_COUNT),
    "-setSpaceQuota": Command(SET_SPACE, run_set_space, SPACE_HELP, ANY_COUNT),
    "-clrSpaceQuota": Command(CLEAR_SPACE, run_clear_space, CLEAR_SPACE_HELP, ANY_COUNT),
}
