"""Adapter. `hdfsd storagepolicies`: shows and sets the storage policies of files.

Options, results and exit codes are those of Hadoop's StoragePolicyAdmin.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence

from hdfsd.base.command_syntax import PATH, Argument, Option, Syntax
from hdfsd.base.errors import RemoteFault, UsageError
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.protocol.wire.storage_policies import BlockStoragePolicy
from hdfsd.tools.console.admin_helper import REFUSED, HelperCommand, run_tool
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.paths_and_commands import absolute

UNSPECIFIED_ID = 0
SATISFIER_ID_PATH = "/system/mover.id"
"""The storage policy satisfier and the mover keep this file open while they run
(HdfsServerConstants.MOVER_ID_PATH)."""
TARGET = Option("-path", PATH, required=True)
POLICY = Option("-policy", Argument("<policy>"), required=True)


def main(arguments: Sequence[str]) -> int:
    """Returns 0, 1 after wrong use, 2 if the NameNode refuses, or 255 for a missing value."""
    return run_tool("storagepolicies", COMMANDS, arguments)


def _hdfs_of(filesystems: FileSystems, text: str, operation: str) -> tuple[HdfsFileSystem, str]:
    """Returns the file system and the absolute path of a typed path. Raises UsageError, or the
    error of a mount table about `operation`."""
    filesystem = filesystems.of(text)
    path = absolute(filesystem, text)
    if isinstance(filesystem, ViewFileSystem):
        filesystem, path = filesystem.mounted(path, operation)
    if not isinstance(filesystem, HdfsFileSystem):
        raise UsageError(f"{text}: only HDFS has storage policies, not {filesystem.uri}")
    return filesystem, path


def _policies(filesystem: HdfsFileSystem) -> Sequence[hdfs.BlockStoragePolicyProto]:
    request = client_namenode.GetStoragePoliciesRequestProto()
    found: Sequence[hdfs.BlockStoragePolicyProto] = filesystem.call_active(
        "getStoragePolicies", request
    ).policies
    return found


def policy_text(policy: hdfs.BlockStoragePolicyProto) -> str:
    """Formats a policy as BlockStoragePolicy.toString does."""
    lists = policy.creationPolicy, policy.creationFallbackPolicy, policy.replicationFallbackPolicy
    types, creation, replication = (tuple(each.storageTypes) for each in lists)
    return str(BlockStoragePolicy(policy.policyId, policy.name, types, creation, replication))


def run_list(filesystems: FileSystems, values: Mapping[str, str]) -> None:
    default = filesystems.of("/")
    if isinstance(default, ViewFileSystem):
        clusters = [one for one in default.mounted_filesystems() if isinstance(one, HdfsFileSystem)]
    else:
        clusters = [default_hdfs(filesystems)]
    texts = dict.fromkeys(policy_text(one) for cluster in clusters for one in _policies(cluster))
    print("Block Storage Policies:")
    for text in texts:
        print(f"\t{text}")


def run_get(filesystems: FileSystems, values: Mapping[str, str]) -> int | None:
    text = values[TARGET.name]
    view = filesystems.of(text)
    if isinstance(view, ViewFileSystem) and not view.is_mounted(absolute(view, text)):
        reason = f"-getStoragePolicy is not supported for filesystem viewfs on path {text}"
        exists = status_or_none(view, absolute(view, text)) is not None
        print(reason if exists else f"File/Directory does not exist: {text}", file=sys.stderr)
        return REFUSED
    filesystem, path = _hdfs_of(filesystems, text, "getStoragePolicy")
    found = filesystem.call_active("getFileInfo", client_namenode.GetFileInfoRequestProto(src=path))
    if not found.HasField("fs"):
        print(f"File/Directory does not exist: {text}", file=sys.stderr)
        return REFUSED
    if found.fs.storagePolicy == UNSPECIFIED_ID:
        print(f"The storage policy of {text} is unspecified")
        return None
    for policy in _policies(filesystem):
        if policy.policyId == found.fs.storagePolicy:
            print(f"The storage policy of {text}:\n{policy_text(policy)}")
            return None
    print(f"{text} has the unknown storage policy {found.fs.storagePolicy}", file=sys.stderr)
    return REFUSED


def run_set(filesystems: FileSystems, values: Mapping[str, str]) -> None:
    text, name = values[TARGET.name], values[POLICY.name]
    filesystem, path = _hdfs_of(filesystems, text, "setStoragePolicy")
    request = client_namenode.SetStoragePolicyRequestProto(src=path, policyName=name)
    filesystem.call_active("setStoragePolicy", request)
    print(f"Set storage policy {name} on {text}")


def run_unset(filesystems: FileSystems, values: Mapping[str, str]) -> None:
    text = values[TARGET.name]
    filesystem, path = _hdfs_of(filesystems, text, "unsetStoragePolicy")
    request = client_namenode.UnsetStoragePolicyRequestProto(src=path)
    filesystem.call_active("unsetStoragePolicy", request)
    print(f"Unset storage policy from {text}")


def run_satisfy(filesystems: FileSystems, values: Mapping[str, str]) -> None:
    text = values[TARGET.name]
    filesystem, path = _hdfs_of(filesystems, text, "satisfyStoragePolicy")
    request = client_namenode.SatisfyStoragePolicyRequestProto(src=path)
    try:
        filesystem.call_active("satisfyStoragePolicy", request)
    except RemoteFault as error:
        if "satisfier feature has been disabled" in error.message:
            error.add_note(
                "hdfsd: run `hdfsd mover -p PATH` instead, or set"
                " dfs.storage.policy.satisfier.mode=external on the NameNodes, restart them, and"
                " run `hdfsd sps`"
            )
        raise
    print(f"Scheduled blocks to move based on the current storage policy on {text}")


def run_is_running(filesystems: FileSystems, values: Mapping[str, str]) -> None:
    """Prints whether a satisfier or mover runs. Hadoop 3.4.1 documents this command but lacks
    it."""
    filesystem = default_hdfs(filesystems)
    request = client_namenode.GetFileInfoRequestProto(src=SATISFIER_ID_PATH)
    running = filesystem.call_active("getFileInfo", request).HasField("fs") and not (
        filesystem.call_active(
            "isFileClosed", client_namenode.IsFileClosedRequestProto(src=SATISFIER_ID_PATH)
        ).result
    )
    print("yes" if running else "no")


COMMANDS: Mapping[str, HelperCommand] = {
    "-listPolicies": HelperCommand(Syntax(), run_list, "Lists the storage policies."),
    "-setStoragePolicy": HelperCommand(
        Syntax(TARGET, POLICY),
        run_set,
        "Sets the policy of a file, or of everything in a directory without a policy of its own.\n"
        "New blocks follow it. `hdfsd mover` or -satisfyStoragePolicy moves existing blocks.",
        {
            TARGET.name: "Please specify the path for setting the storage policy.",
            POLICY.name: "Please specify the policy name.",
        },
    ),
    "-getStoragePolicy": HelperCommand(
        Syntax(TARGET),
        run_get,
        "Shows the policy of a file or directory.",
        {TARGET.name: "Please specify the path with -path."},
    ),
    "-unsetStoragePolicy": HelperCommand(
        Syntax(TARGET),
        run_unset,
        "Removes the policy, so that the policy of the parent directory applies again.",
        {TARGET.name: "Please specify the path from which the storage policy will be unset."},
    ),
    "-satisfyStoragePolicy": HelperCommand(
        Syntax(TARGET),
        run_satisfy,
        "Moves existing blocks to where the policy wants them.\n"
        "This needs dfs.storage.policy.satisfier.mode=external and a running `hdfsd sps`.",
        {TARGET.name: "Please specify the path for setting the storage policy."},
    ),
    "-isSatisfierRunning": HelperCommand(
        Syntax(),
        run_is_running,
        "Prints `yes` while a storage policy satisfier or a mover is running.",
    ),
}
SYNTAX = Syntax(commands={name: command.syntax for name, command in COMMANDS.items()})
