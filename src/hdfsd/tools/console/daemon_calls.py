"""Adapter. The description of a `hdfsd dfsadmin` command, and the calls of commands to daemons."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, TextIO

from hdfsd.base.command_syntax import Syntax
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.shared_names import FoundHost
from hdfsd.base.config.web_addresses import web_addresses
from hdfsd.base.errors import (
    DENIALS,
    REFUSED_LOGINS,
    HdfsdError,
    IOFault,
    RemoteFault,
    SaslFailed,
    UsageError,
)
from hdfsd.base.ids import Address
from hdfsd.client.fs.filesystems import AnyFileSystem, FileSystems, HdfsFileSystem
from hdfsd.client.fs.namenode_calls import ask_daemon
from hdfsd.io.java_addresses import java_address
from hdfsd.protocol.wire.messages import Message, client_namenode, ha_service
from hdfsd.tools.console.paths_and_commands import message_of

FAILED = 255
"""Hadoop's exit code -1, which stands for all errors."""


@dataclass(frozen=True, slots=True)
class Command:
    """One command of `hdfsd dfsadmin`."""

    syntax: Syntax
    run: Callable[[FileSystems, Sequence[str]], int | None]
    """The function that prints the result. It returns None or an exit code."""
    help: str
    word_counts: range | None = None
    """The numbers of words that Hadoop accepts, where they do not follow from the syntax."""
    misuse: str = ""
    """The usage that Hadoop shows after wrong use, where it differs from the list of all
    commands."""
    report: Callable[[FileSystems, Sequence[str]], object] | None = None
    """The function that returns the result for hdfsd's option `--json`, or None if there is
    none."""


JAVA_CLASSES = {
    "file": "fs.LocalFileSystem",
    "viewfs": "fs.viewfs.ViewFileSystem",
    "webhdfs": "hdfs.web.WebHdfsFileSystem",
    "swebhdfs": "hdfs.web.SWebHdfsFileSystem",
}


def default_hdfs(filesystems: FileSystems) -> HdfsFileSystem:
    """Returns the file system of fs.defaultFS. Raises UsageError if it is not HDFS."""
    return must_be_hdfs(filesystems.of("/"))


def must_be_hdfs(filesystem: AnyFileSystem) -> HdfsFileSystem:
    """Returns the file system if it is HDFS, or raises UsageError (AdminHelper.checkAndGetDFS)."""
    if not isinstance(filesystem, HdfsFileSystem):
        cure = ""
        if filesystem.uri.startswith("viewfs:"):
            cure = (
                "\nhdfsd: a mount table is no cluster: name one with -fs hdfs://NAMESERVICE, and"
                " write paths as they are there"
            )
        raise UsageError(
            f"FileSystem {filesystem.uri} is not an HDFS file system. The fs class is:"
            f" org.apache.hadoop.{JAVA_CLASSES[filesystem.uri.partition(':')[0]]}{cure}"
        )
    return filesystem


def exception_text(error: HdfsdError) -> str:
    """Formats an error with its class, as Java prints an exception."""
    if isinstance(error, RemoteFault) and not isinstance(error, SaslFailed):
        return f"org.apache.hadoop.ipc.RemoteException({error.wire_class}): {message_of(error)}"
    return str(error)


def ask_each(
    filesystem: HdfsFileSystem,
    ask: Callable[[Address], str],
    *,
    failed: str,
    output: TextIO | None = None,
) -> None:
    """Asks all NameNodes, even if one fails, and prints each answer. In a nameservice, each line
    names its NameNode, and a failure prints `failed` to `output` or standard error. Raises all
    errors as one."""
    failures: list[HdfsdError] = []
    for address in filesystem.namenodes:
        where = f" for {java_address(address, named=True)}" if filesystem.is_logical else ""
        try:
            print(f"{ask(address)}{where}", flush=True)
        except HdfsdError as error:
            if filesystem.is_logical and not isinstance(error, SaslFailed):
                print(f"{failed}{where}", file=output or sys.stderr, flush=True)
            failures.append(error)
    raise_all(failures)


def raise_all(failures: Sequence[HdfsdError]) -> None:
    """Raises the failures, if there are any, as one error (io.MultipleIOException)."""
    is_same = len({str(failure) for failure in failures}) == 1
    if len(failures) == 1 or (is_same and isinstance(failures[0], REFUSED_LOGINS)):
        raise failures[0]
    if failures:
        texts = ", ".join(exception_text(failure) for failure in failures)
        raise HdfsdError(f"{len(failures)} exceptions [{texts}]")


def report_each(
    filesystem: HdfsFileSystem, ask: Callable[[Address], Mapping[str, object]]
) -> list[Mapping[str, object]]:
    """Returns the answers of all NameNodes for `--json`. A failed NameNode has an `error`
    instead."""
    found: list[Mapping[str, object]] = []
    for address in filesystem.namenodes:
        try:
            found.append({"namenode": str(address), **ask(address)})
        except HdfsdError as error:
            found.append({"namenode": str(address), "error": message_of(error)})
    return found


def active_namenode(filesystem: HdfsFileSystem) -> Address | None:
    """Returns the address of the NameNode that reports itself active, or None. Raises the error
    of one that refuses the caller, because that one may be active."""
    refusal = None
    for address in filesystem.namenodes:
        request = client_namenode.HAServiceStateRequestProto()
        try:
            answer = filesystem.call_namenode(address, "getHAServiceState", request)
        except HdfsdError as error:
            refusal = error if isinstance(error, (*REFUSED_LOGINS, *DENIALS)) else refusal
            continue
        if answer.state == ha_service.ACTIVE:
            return address
    if refusal is not None:
        raise refusal
    return None


def http_address(filesystems: FileSystems, filesystem: HdfsFileSystem) -> Address:
    """Returns the HTTP address of the active NameNode. Raises IOFault if none is active."""
    rpc = active_namenode(filesystem) if filesystem.is_logical else filesystem.namenodes[0]
    if rpc is None:
        raise IOFault("no NameNode is active: make one active, or name one with -fs hdfs://HOST")
    for nodes in filesystems.settings.nameservices.values():
        for node in nodes:
            if node.rpc == rpc:
                return node.http
            if isinstance(rpc, FoundHost) and node.rpc == Address(rpc.shared_name, rpc.port):
                return replace(node.http, host=rpc.host)
    http, _ = web_addresses(
        filesystems.conf, "dfs.namenode.http-address", "dfs.namenode.https-address"
    )
    return replace(http, host=rpc.host)


def daemon_address(text: str) -> Address:
    """Parses HOST:PORT. Raises UsageError."""
    try:
        return Address.parse(text)
    except ValueError:
        raise UsageError(
            f"Does not contain a valid host:port authority: {text} (write HOST:IPC_PORT)"
        ) from None


def call_daemon(
    settings: ClientSettings, address: Address, protocol: str, method: str, request: Message
) -> Any:
    """Calls one daemon and returns its reply. Raises RemoteFault or LinkError."""
    return asyncio.run(ask_daemon(settings, address, protocol, method, request))
