"""Adapter. `hdfsd ec`: manages erasure coding policies, and sets them on directories.

Options, results and exit codes are those of Hadoop's ECAdmin.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence

from hdfsd.base import uris
from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import PATH, Argument, Option, Source, Syntax
from hdfsd.base.errors import (
    ConfigError,
    HadoopIllegalArgument,
    HdfsdError,
    IllegalArgument,
    NoErasureCodingPolicySet,
    UsageError,
)
from hdfsd.base.java.hash_map_order import hash_map_order
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.erasure import policy_file
from hdfsd.protocol.erasure.policies import REPLICATION, completed, policy_text
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.protocol.wire.messages import erasure_coding as ec
from hdfsd.tools.console.admin_helper import (
    FAILED,
    MISUSED,
    REFUSED,
    WordsCommand,
    error_text,
    hdfs_of,
    run_tool,
)
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.paths_and_commands import message_of

NOT_SET = 3
"""The exit code of -setPolicy if the NameNode refuses."""
UNSUPPORTED = 2
"""The exit code of -verifyClusterSetup if the cluster is too small."""
TARGET = Option("-path", PATH, required=True)
POLICY = Option("-policy", Argument("<policy>"), required=True)
POLICY_FILE = Option("-policyFile", Argument("<file>", Source.LOCAL_FILES), required=True)
REPLICATE = Option("-replicate")
NO_POLICY = "Please specify the policy name."


def main(arguments: Sequence[str]) -> int:
    """Returns 0, 1 after wrong use, 2 or 3 if the request fails, or 255 for an invalid value."""
    return run_tool("ec", COMMANDS, arguments)


def _failed(text: str, code: int) -> int:
    print(text, file=sys.stderr)
    return code


def _missing(command: str, text: str) -> int:
    found = COMMANDS[command]
    return _failed(f"{text}\nUsage: [{command} {found.syntax}]\n\n{found.help}", MISUSED)


def _too_many(command: str) -> int:
    return _failed(f"{command}: Too many arguments", MISUSED)


def _plain(
    command: str, run: Callable[[FileSystems], int | None], help_text: str
) -> dict[str, WordsCommand]:
    """Declares a command without options."""

    def checked(filesystems: FileSystems, words: list[str]) -> int | None:
        return _too_many(command) if words else run(filesystems)

    return {command: WordsCommand(Syntax(), checked, help_text)}


def _with_value(
    command: str,
    option: Option,
    run: Callable[[FileSystems, str], int | None],
    *,
    if_missing: str,
    help_text: str,
) -> dict[str, WordsCommand]:
    """Declares a command whose only option is required."""

    def checked(filesystems: FileSystems, words: list[str]) -> int | None:
        line = parse_by_name(COMMANDS[command].syntax, words)
        if (value := line.get(option.name)) is None:
            return _missing(command, if_missing)
        return _too_many(command) if line.arguments else run(filesystems, value)

    return {command: WordsCommand(Syntax(option), checked, help_text)}


# --- the policies of the cluster ---


def run_list(filesystems: FileSystems) -> None:
    request = ec.GetErasureCodingPoliciesRequestProto()
    found = default_hdfs(filesystems).call_active("getErasureCodingPolicies", request)
    print("Erasure Coding Policies:")
    for policy in found.ecPolicies:
        state = hdfs.ErasureCodingPolicyState.Name(policy.state)
        print(f"{policy_text(completed(policy))}, State={state}")


def run_list_codecs(filesystems: FileSystems) -> None:
    request = ec.GetErasureCodingCodecsRequestProto()
    found = default_hdfs(filesystems).call_active("getErasureCodingCodecs", request)
    coders = {each.codec: each.coders for each in found.codec}
    if not coders:
        print("No erasure coding codecs are supported on the cluster.")
        return
    print("Erasure Coding Codecs: Codec [Coder List]")
    for codec in hash_map_order(list(coders)):
        print(f"\t{codec} [{coders[codec]}]".upper())


def run_add(filesystems: FileSystems, text: str) -> int | None:
    filesystem = default_hdfs(filesystems)
    path = uris.file_path(text) if text.startswith("file:") else text
    try:
        with open(path, "rb") as file:
            policies = policy_file.policies_in(text, file.read(policy_file.FILE_BYTES_MAX + 1))
    except FileNotFoundError:
        print(f"Warning: {text} does not exist", file=sys.stderr)
        policies = []
    except (OSError, ConfigError) as error:
        return _failed(f"RuntimeException: {error}", MISUSED)
    except IllegalArgument as error:
        raise UsageError(error.message) from error
    if not policies:
        print(f"No EC policy parsed out from {text}")
        return None
    request = ec.AddErasureCodingPoliciesRequestProto(ecPolicies=policies)
    for each in filesystem.call_active("addErasureCodingPolicies", request).responses:
        outcome = "succeed." if each.succeed else f"failed and error message is {each.errorMsg}"
        print(f"Add ErasureCodingPolicy {completed(each.policy).name} {outcome}")
    return None


def run_remove(filesystems: FileSystems, name: str) -> None:
    request = ec.RemoveErasureCodingPolicyRequestProto(ecPolicyName=name)
    default_hdfs(filesystems).call_active("removeErasureCodingPolicy", request)
    print(f"Erasure coding policy {name}is removed")  # Hadoop's line lacks the space too.


def run_enable(filesystems: FileSystems, name: str) -> None:
    filesystem = default_hdfs(filesystems)
    request = ec.EnableErasureCodingPolicyRequestProto(ecPolicyName=name)
    filesystem.call_active("enableErasureCodingPolicy", request)
    print(f"Erasure coding policy {name} is enabled")
    result = _topology(filesystem, [name])
    if not result.isSupported:
        print(
            f"Warning: The cluster setup does not support EC policy {name}."
            f" Reason: {result.resultMessage}",
            file=sys.stderr,
        )


def run_disable(filesystems: FileSystems, name: str) -> None:
    request = ec.DisableErasureCodingPolicyRequestProto(ecPolicyName=name)
    default_hdfs(filesystems).call_active("disableErasureCodingPolicy", request)
    print(f"Erasure coding policy {name} is disabled")


def run_verify(filesystems: FileSystems, words: list[str]) -> int | None:
    line = parse_by_name(COMMANDS["-verifyClusterSetup"].syntax, words)
    has_names = POLICY.name in line
    if line.arguments and not has_names:
        return _too_many("-verifyClusterSetup")
    if has_names and not line.arguments:
        text = "NotEnoughArgumentsException: Not enough arguments: expected 1 but got 0"
        return _failed(text, FAILED)
    try:
        result = _topology(default_hdfs(filesystems), line.arguments)
    except HadoopIllegalArgument as error:
        return _failed(f"HadoopIllegalArgumentException: {message_of(error)}", FAILED)
    except UsageError:
        raise
    except HdfsdError as error:
        return _failed(error_text(error), MISUSED)  # The usual code would mean "too small".
    print(result.resultMessage)
    return None if result.isSupported else UNSUPPORTED


def _topology(filesystem: HdfsFileSystem, names: list[str]) -> hdfs.ECTopologyVerifierResultProto:
    request = ec.GetECTopologyResultForPoliciesRequestProto(policies=names)
    result: hdfs.ECTopologyVerifierResultProto = filesystem.call_active(
        "getECTopologyResultForPolicies", request
    ).response
    return result


# --- the policies of paths ---


def run_get(filesystems: FileSystems, text: str) -> None:
    filesystem, path = hdfs_of(filesystems, text)
    request = ec.GetErasureCodingPolicyRequestProto(src=path)
    found = filesystem.call_active("getErasureCodingPolicy", request)
    if found.HasField("ecPolicy"):
        print(completed(found.ecPolicy).name)
    else:
        print(f"The erasure coding policy of {text} is unspecified")


def run_set(filesystems: FileSystems, words: list[str]) -> int | None:
    line = parse_by_name(COMMANDS["-setPolicy"].syntax, words)
    if (text := line.get(TARGET.name)) is None:
        return _missing("-setPolicy", "Please specify the path for setting the EC policy.")
    name, replicates = line.get(POLICY.name), REPLICATE.name in line
    if line.arguments:
        return _too_many("-setPolicy")
    if replicates:
        if name is not None:
            refusal = "-setPolicy: -replicate and -policy cannot been used at the same time"
            return _failed(refusal, REFUSED)
        name = REPLICATION
    filesystem, path = hdfs_of(filesystems, text)
    policy = f"{'default' if name is None else name} erasure coding policy"
    try:
        request = ec.SetErasureCodingPolicyRequestProto(src=path, ecPolicyName=name)
        filesystem.call_active("setErasureCodingPolicy", request)
        print(f"Set {policy} on {text}")
        _warn_if_not_empty(filesystem, path, "setting", policy)
    except HdfsdError as error:
        return _failed(error_text(error), NOT_SET)
    return None


def run_unset(filesystems: FileSystems, text: str) -> int | None:
    filesystem, path = hdfs_of(filesystems, text)
    try:
        request = ec.UnsetErasureCodingPolicyRequestProto(src=path)
        filesystem.call_active("unsetErasureCodingPolicy", request)
    except NoErasureCodingPolicySet as error:
        return _failed(
            f"NoECPolicySetException: {message_of(error)}\nUse '-setPolicy -path <PATH> -replicate'"
            " to enforce default replication policy irrespective of EC policy defined on parent.",
            REFUSED,
        )
    print(f"Unset erasure coding policy from {text}")
    _warn_if_not_empty(filesystem, path, "unsetting", "replicated data.")
    return None


def _warn_if_not_empty(filesystem: HdfsFileSystem, path: str, doing: str, form: str) -> None:
    request = client_namenode.GetListingRequestProto(src=path, startAfter=b"", needLocation=False)
    if filesystem.call_active("getListing", request).dirList.partialListing:
        print(
            f"Warning: {doing} erasure coding policy on a non-empty directory will not"
            f" automatically convert existing files to {form}"
        )


COMMANDS: Mapping[str, WordsCommand] = {
    **_plain("-listPolicies", run_list, "Lists all erasure coding policies and their states."),
    **_with_value(
        "-addPolicies",
        POLICY_FILE,
        run_add,
        if_missing="Please specify the path with -policyFile.",
        help_text="Adds the policies that a local XML file defines. They start disabled.",
    ),
    **_with_value(
        "-getPolicy",
        TARGET,
        run_get,
        if_missing="Please specify the path with -path.",
        help_text="Shows the policy of a file, or the one that a directory gives to new files.",
    ),
    **_with_value(
        "-removePolicy",
        POLICY,
        run_remove,
        if_missing=NO_POLICY,
        help_text="Removes a user-defined policy. Files and directories that have it keep it.",
    ),
    "-setPolicy": WordsCommand(
        Syntax(TARGET, Option(POLICY.name, *POLICY.values), REPLICATE),
        run_set,
        "Sets the policy for new files below a directory. Existing files stay as they are.\n"
        "Without -policy, it is that of dfs.namenode.ec.system.default.policy.\n"
        "With -replicate, new files are replicated, whatever the parent's policy is.",
    ),
    **_with_value(
        "-unsetPolicy",
        TARGET,
        run_unset,
        if_missing="Please specify a path.",
        help_text="Removes the policy of a directory, so that its parent's policy applies again.",
    ),
    **_plain("-listCodecs", run_list_codecs, "Lists the codecs, and Hadoop's coders for each."),
    **_with_value(
        "-enablePolicy",
        POLICY,
        run_enable,
        if_missing=NO_POLICY,
        help_text="Allows a policy to be set, and warns if the cluster is too small for it.",
    ),
    **_with_value(
        "-disablePolicy",
        POLICY,
        run_disable,
        if_missing=NO_POLICY,
        help_text="Keeps a policy from being set. Files and directories that have it keep it.",
    ),
    "-verifyClusterSetup": WordsCommand(
        Syntax(Option(POLICY.name, Argument("<policy>...<policy>", repeated=True))),
        run_verify,
        "Checks that there are enough DataNodes and racks for the named or all enabled policies.",
    ),
}
SYNTAX = Syntax(commands={name: command.syntax for name, command in COMMANDS.items()})
