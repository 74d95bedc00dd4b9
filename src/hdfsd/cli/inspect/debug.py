"""Adapter. `hdfsd debug`: tools for damaged files (Hadoop's DebugAdmin).

The exit code is 0 or 1, except for `computeMeta`.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import (
    PATH,
    Argument,
    Option,
    Source,
    Syntax,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import REFUSED_LOGINS, FileNotFound, HdfsdError, UsageError
from hdfsd.cli.inspect.debug_meta import COMPUTE, VERIFY, run_compute, run_verify
from hdfsd.client.file_reader import ALL
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem, NotFound
from hdfsd.client.striped.parity_check import check_parity
from hdfsd.io.site import configuration_of
from hdfsd.protocol.erasure.layout import layout_of
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.paths_and_commands import absolute, message_of
from hdfsd.tools.console.valued_options import integer

RETRY_MS = 5000
LEASED = Option("-path", PATH, required=True)
RETRIES = Option("-retries", Argument("<num-retries>"))
FILE = Option("-file", Argument("<file>", Source.PATHS), required=True)
GROUP = Option("-blockId", Argument("<blk_Id>"))
GO_ON = Option("-skipFailureBlocks")


@dataclass(frozen=True, slots=True)
class DebugCommand:
    """One command of `hdfsd debug`. Without arguments, it only prints its usage."""

    syntax: Syntax
    run: Callable[[Configuration, list[str]], int]
    help: str


def main(arguments: Sequence[str]) -> int:
    """Runs a command; its name may begin with a dash."""
    conf, words = configuration_of(arguments)
    name = words.pop(0).removeprefix("-") if words else ""
    if name == "help" and words and words[0].removeprefix("-") in COMMANDS:
        _print_help(words[0].removeprefix("-"))
        return 0
    if name not in COMMANDS:
        _print_usage()
        return 0
    if not words:
        _print_help(name)
        return 1
    try:
        return COMMANDS[name].run(conf, words)
    except (HdfsdError, OSError) as error:
        text = message_of(error)
        kind = "RuntimeException" if isinstance(error, UsageError) else "IOException"
        print(f"{kind}: {text}", file=sys.stderr)
        return 1


def usage() -> str:
    """Lists all commands with their options."""
    forms = [f"hdfsd debug {name} {command.syntax}" for name, command in COMMANDS.items()]
    return "\n".join(f"Usage: {form}" for form in forms)


def _print_usage() -> None:
    print(
        "Usage: hdfs debug <command> [arguments]\n\n"
        "These commands are for advanced users only.\n\n"
        "Incorrect usages may result in data loss. Use at your own risk.\n"
    )
    for name, command in COMMANDS.items():
        print(f"{name} {command.syntax}")


def _print_help(name: str) -> None:
    print(f"{name} {COMMANDS[name].syntax}\n  {COMMANDS[name].help}\n")


def run_recover(conf: Configuration, words: list[str]) -> int:
    """Requests a lease recovery until the file is closed, at most `-retries` times."""
    line = parse_by_name(COMMANDS["recoverLease"].syntax, words)
    text = line.get(LEASED.name)
    retries = line.get(RETRIES.name)
    if text is None:
        print("You must supply a -path argument to recoverLease.", file=sys.stderr)
        return 1
    try:
        tries = 1 if retries is None else integer(retries)
    except UsageError as error:
        reason = f"java.lang.NumberFormatException: {error}"
        print(f"Failed to parse the argument to -retries: {reason}", file=sys.stderr)
        return 1
    filesystems = FileSystems(conf)
    try:
        filesystem = filesystems.of(text)
        if not isinstance(filesystem, HdfsFileSystem):
            print(
                f"Invalid filesystem for path {text}: needed scheme hdfs, but got:"
                f" {filesystem.uri.partition(':')[0]}",
                file=sys.stderr,
            )
            return 1
        return _recover(filesystem, text, tries)
    finally:
        filesystems.close()


def _recover(filesystem: HdfsFileSystem, text: str, tries: int) -> int:
    request = client_namenode.RecoverLeaseRequestProto(
        src=absolute(filesystem, text), clientName=filesystem.client_name
    )
    done = 0
    while True:
        try:
            if filesystem.call_active("recoverLease", request).result:
                print(f"recoverLease SUCCEEDED on {text}")
                return 0
            print("recoverLease returned false.", file=sys.stderr)
        except REFUSED_LOGINS:
            raise
        except FileNotFound as error:
            print(f"recoverLease got exception: {message_of(error)}", file=sys.stderr)
            print(f"Giving up on recoverLease for {text} after 1 try", file=sys.stderr)
            return 1
        except HdfsdError as error:
            print(f"recoverLease got exception: {message_of(error)}", file=sys.stderr)
        done += 1
        if done >= tries:
            break
        print(f"Retrying in {RETRY_MS} ms...", file=sys.stderr)
        time.sleep(RETRY_MS / 1000)
        print(f"Retry #{done}", file=sys.stderr)
    print(
        f"Giving up on recoverLease for {text} after {tries} {'try' if tries == 1 else 'tries'}.",
        file=sys.stderr,
    )
    return 1


def run_verify_ec(conf: Configuration, words: list[str]) -> int:
    """Encodes the data of a file again and compares it with the stored parity."""
    line = parse_by_name(COMMANDS["verifyEC"].syntax, words)
    text = line.get(FILE.name)
    if text is None:
        print("You must specify a file with -file", file=sys.stderr)
        return 1
    only = line.get(GROUP.name)
    filesystems = FileSystems(conf)
    try:
        filesystem = default_hdfs(filesystems)
        path = absolute(filesystem, text)
        if (reason := _why_not_verified(filesystem, path)) is not None:
            print(f"File {text} {reason}", file=sys.stderr)
            return 1
        return _verify_groups(
            filesystem, path, only, goes_on=GO_ON.name in (*line, *line.arguments)
        )
    finally:
        filesystems.close()


def _why_not_verified(filesystem: HdfsFileSystem, path: str) -> str | None:
    try:
        status = filesystem.status(path)
    except NotFound:
        return "does not exist."
    if status.is_directory:
        return "is not a regular file."
    request = client_namenode.IsFileClosedRequestProto(src=path)
    if not filesystem.call_active("isFileClosed", request).result:
        return "is not closed."
    return None if status.erasure_coding else "is not erasure coded."


def _verify_groups(
    filesystem: HdfsFileSystem, path: str, only: str | None, *, goes_on: bool
) -> int:
    request = client_namenode.GetBlockLocationsRequestProto(src=path, offset=0, length=ALL)
    located = filesystem.call_active("getBlockLocations", request).locations
    groups = {f"blk_{int64(group.b.blockId)}": group for group in located.blocks}
    if only is not None:
        groups = {name: group for name, group in groups.items() if name == only}
        if not groups:
            print(f"Nothing was checked: {path} has no block group {only}.", file=sys.stderr)
    code = 0
    for name, group in groups.items():
        print(f"Checking EC block group: {name}", flush=True)
        try:
            check_parity(filesystem.datanodes, layout_of(located.ecPolicy), group)
        except HdfsdError as error:
            print(f"Status: ERROR, message: {message_of(error)}", file=sys.stderr)
            code = 1
            if not goes_on:
                break
        else:
            print("Status: OK")
    if code == 0 and only is None:
        print("\nAll EC block group status: OK")
    return code


COMMANDS: Mapping[str, DebugCommand] = {
    "verifyMeta": DebugCommand(
        VERIFY,
        run_verify,
        "Shows the type of the checksums of a block, and checks its data with them.",
    ),
    "computeMeta": DebugCommand(
        COMPUTE,
        run_compute,
        "Writes a metadata file for a block file. Damaged data then counts as good:\n"
        "  use this only if you know that the block file is right.",
    ),
    "recoverLease": DebugCommand(
        Syntax(LEASED, RETRIES),
        run_recover,
        "Closes a file whose writer is gone.",
    ),
    "verifyEC": DebugCommand(
        Syntax(FILE, GROUP, GO_ON),
        run_verify_ec,
        "Checks that the parity of an erasure-coded file belongs to its data.\n"
        "  -blockId checks one block group only; -skipFailureBlocks goes on after a bad one.",
    ),
}
SYNTAX = Syntax(commands={name: command.syntax for name, command in COMMANDS.items()})
