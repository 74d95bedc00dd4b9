"""Adapter. `hdfsd crypto`: creates, lists and re-encrypts encryption zones.

Options, results and exit codes are those of Hadoop's CryptoAdmin.
"""

from __future__ import annotations

import posixpath
import sys
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import PATH, Argument, Option, Syntax
from hdfsd.base.errors import AccessControl, FileNotFound, HdfsdError, RemoteFault, UsageError
from hdfsd.client.fs import zones
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.namenode.namespace import trash
from hdfsd.protocol.wire.messages import client_namenode, encryption, hdfs
from hdfsd.tools.console.admin_helper import (
    MISUSED,
    REFUSED,
    WordsCommand,
    error_text,
    hdfs_of,
    run_tool,
)
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.paths_and_commands import message_of
from hdfsd.tools.console.table_listing import TableListing

TRASH_MODE = 0o1777
NO_ACTION, NO_ZONE, NOT_SUBMITTED = 2, 3, 4
"""The exit codes of -reencryptZone."""
NO_INFO, NOT_READ = 2, 3
"""The exit codes of -getFileEncryptionInfo."""
SUITES = {hdfs.AES_CTR_NOPADDING: "AES/CTR/NoPadding", hdfs.SM4_CTR_NOPADDING: "SM4/CTR/NoPadding"}
STATUS_TITLES = (
    "Zone Name",
    "Status",
    "EZKey Version Name",
    "Submission Time",
    "Is Canceled?",
    "Completion Time",
    "Number of files re-encrypted",
    "Number of failures",
    "Last File Checkpointed",
)
FAILURES = (
    "There are re-encryption failures. Files that are failed to re-encrypt are still using the old"
    " EDEKs. Please check NameNode log to see which files failed, then either fix the error and"
    " re-encrypt again, or manually copy the failed files to use new EDEKs."
)
KEY_NAME = Option("-keyName", Argument("<keyName>"), required=True)
TARGET = Option("-path", PATH, required=True)


def main(arguments: Sequence[str]) -> int:
    """Returns 0, 1 after wrong use, 2 to 4 if a request fails, or 255 for an invalid value."""
    return run_tool("crypto", COMMANDS, arguments)


def _failed(text: str, code: int) -> int:
    print(text, file=sys.stderr)
    return code


def _not_understood(words: Sequence[str]) -> int:
    return _failed(f"Can't understand argument: {words[0]}", MISUSED)


def _refused(error: HdfsdError, code: int) -> int:
    """Reports the failure of a change. Hadoop's client does not unwrap a missing path here."""
    is_wrapped = isinstance(error, FileNotFound)
    return _failed(
        f"RemoteException: {message_of(error)}" if is_wrapped else error_text(error), code
    )


def _listed[T](entries: Iterator[T]) -> list[T]:
    """Reads a listing. Hadoop's client unwraps none of its errors."""
    try:
        return list(entries)
    except AccessControl as error:
        raise RemoteFault(error.message, error.wire_class) from error


def run_create(filesystems: FileSystems, words: list[str]) -> int | None:
    line = parse_by_name(Syntax(TARGET, KEY_NAME), words)
    if (text := line.get(TARGET.name)) is None:
        return _failed("You must specify a path with -path.", MISUSED)
    if (key_name := line.get(KEY_NAME.name)) is None:
        return _failed("You must specify a key name with -keyName.", MISUSED)
    if line.arguments:
        return _not_understood(line.arguments)
    filesystem, path = hdfs_of(filesystems, text)
    request = encryption.CreateEncryptionZoneRequestProto(src=path, keyName=key_name)
    try:
        filesystem.call_active("createEncryptionZone", request)
    except HdfsdError as error:
        return _refused(error, REFUSED)
    _make_trash(filesystem, posixpath.join(path, trash.DIRECTORY))
    print(f"Added encryption zone {text}")
    return None


def _make_trash(filesystem: HdfsFileSystem, path: str) -> None:
    filesystem.make_directory(path, TRASH_MODE, False)
    filesystem.set_mode(path, TRASH_MODE)


def run_provision_trash(filesystems: FileSystems, words: list[str]) -> int | None:
    line = parse_by_name(Syntax(TARGET), words)
    text = line.get(TARGET.name)
    if line.arguments:
        return _not_understood(line.arguments)
    filesystem, path = hdfs_of(filesystems, text)
    root = zones.zone_of(filesystem.call_active, path)
    if root is None:
        raise UsageError(f"{path} is not an encryption zone.")
    if root != path:
        raise UsageError(f"{path} is not the root of an encryption zone. Do you mean {root}?")
    directory = posixpath.join(root, trash.DIRECTORY)
    if status_or_none(filesystem, directory) is not None:
        return _failed(
            "FileAlreadyExistsException: Will not provision new trash directory for encryption"
            f" zone {root}. Path already exists.",
            REFUSED,
        )
    _make_trash(filesystem, directory)
    print(f"Created a trash directory for {text}")
    return None


def run_list(filesystems: FileSystems, words: list[str]) -> int | None:
    if words:
        return _not_understood(words)
    table = TableListing("", "")
    for zone in _listed(zones.all_zones(default_hdfs(filesystems).call_active)):
        table.add(zone.path, zone.keyName)
    print(str(table).partition("\n")[2])  # This table has no titles.
    return None


def run_file_info(filesystems: FileSystems, words: list[str]) -> int | None:
    line = parse_by_name(Syntax(TARGET), words)
    text = line.get(TARGET.name)
    if line.arguments:
        return _not_understood(line.arguments)
    filesystem, path = hdfs_of(filesystems, text)
    request = client_namenode.GetFileInfoRequestProto(src=path)
    try:
        found = filesystem.call_active("getFileInfo", request)
    except HdfsdError as error:
        return _failed(error_text(error), NOT_READ)
    if not found.HasField("fs"):
        return _failed(f"FileNotFoundException: File does not exist: {path}", NOT_READ)
    if not found.fs.HasField("fileEncryptionInfo"):
        return _failed(f"No FileEncryptionInfo found for path {text}", NO_INFO)
    print(info_text(found.fs.fileEncryptionInfo))
    return None


def info_text(info: hdfs.FileEncryptionInfoProto) -> str:
    """Formats the encrypted key of a file as FileEncryptionInfo.toStringStable does."""
    return (
        f"{{cipherSuite: {{name: {SUITES.get(info.suite, 'Unknown')}, algorithmBlockSize: 16}},"
        " cryptoProtocolVersion: CryptoProtocolVersion{description='Encryption zones',"
        f" version={info.cryptoProtocolVersion}, unknownValue=null}}, edek: {info.key.hex()},"
        f" iv: {info.iv.hex()}, keyName: {info.keyName},"
        f" ezKeyVersionName: {info.ezKeyVersionName}}}"
    )


def run_reencrypt(filesystems: FileSystems, words: list[str]) -> int | None:
    line = parse_by_name(Syntax(TARGET), words)
    text = line.get(TARGET.name)
    actions = {word for word in line.arguments if word in ("-start", "-cancel")}
    if others := [word for word in line.arguments if word not in actions]:
        return _not_understood(others)
    if len(actions) != 1:
        return _failed("You must specify either [-start] or [-cancel]. ", NO_ACTION)
    if text is None:
        return _failed("You must specify a zone directory with [-path]. ", NO_ZONE)
    action = actions.pop()[1:].upper()
    filesystem, path = hdfs_of(filesystems, text)
    request = encryption.ReencryptEncryptionZoneRequestProto(
        action=f"{action}_REENCRYPT", zone=path
    )
    try:
        filesystem.call_active("reencryptEncryptionZone", request)
    except HdfsdError as error:
        return _refused(error, NOT_SUBMITTED)
    print(f"re-encrypt command successfully submitted for zone: {text} action: {action}")
    return None


def run_list_statuses(filesystems: FileSystems, words: list[str]) -> int | None:
    if words:
        return _not_understood(words)
    statuses = _listed(zones.all_reencryptions(default_hdfs(filesystems).call_active))
    table = TableListing(*STATUS_TITLES)
    for status in statuses:
        table.add(
            status.path,
            encryption.ReencryptionStateProto.Name(status.state).capitalize(),
            status.ezKeyVersionName,
            _time_text(status.submissionTime),
            str(status.canceled).lower(),
            _time_text(status.completionTime) if status.completionTime else "N/A",
            str(status.numReencrypted),
            str(status.numFailures),
            status.lastFile,
        )
    print(table)
    if any(status.numFailures for status in statuses):
        print(FAILURES)
    return None


def _time_text(wall_ms: int) -> str:
    """Formats a time as Hadoop's Time.formatTime does."""
    local = datetime.fromtimestamp(wall_ms // 1000).astimezone()
    return local.strftime(f"%Y-%m-%d %H:%M:%S,{wall_ms % 1000:03}%z")


COMMANDS: Mapping[str, WordsCommand] = {
    "-createZone": WordsCommand(
        Syntax(KEY_NAME, TARGET),
        run_create,
        "Makes an empty directory an encryption zone, and gives it a trash.\n"
        "The key must exist in the KMS (`hdfsd key create`). Only superusers may do this.",
    ),
    "-listZones": WordsCommand(
        Syntax(), run_list, "Lists all zones with their keys. Only superusers may do this."
    ),
    "-provisionTrash": WordsCommand(
        Syntax(TARGET), run_provision_trash, "Creates the trash of a zone that has none."
    ),
    "-getFileEncryptionInfo": WordsCommand(
        Syntax(TARGET),
        run_file_info,
        "Shows the cipher of a file, its encrypted key, and the version of the zone's key.",
    ),
    "-reencryptZone": WordsCommand(
        Syntax("-start", "-cancel", TARGET),
        run_reencrypt,
        "Starts or cancels the re-encryption of the keys of a zone's files with the newest\n"
        "version of the zone's key (`hdfsd key roll`). Only superusers may do this.",
    ),
    "-listReencryptionStatus": WordsCommand(
        Syntax(),
        run_list_statuses,
        "Shows the last re-encryption of each zone. Only superusers may do this.",
    ),
}
SYNTAX = Syntax(commands={name: command.syntax for name, command in COMMANDS.items()})
