"""Adapter. `hdfsd dfsadmin -safemode`: asks each NameNode (DFSAdmin.setSafeMode)."""

from __future__ import annotations

import sys
import time
from collections.abc import Mapping, Sequence

from hdfsd.base.command_syntax import (
    Syntax,
    one_of,
)
from hdfsd.base.errors import AccessControl, HdfsdError, UsageError
from hdfsd.base.ids import Address
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.io.java_addresses import java_address
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.console.daemon_calls import Command, default_hdfs, raise_all, report_each

HELP = """Safe mode maintenance command.
\tIn safe mode a NameNode does not change the namespace, and does not replicate or delete blocks.
\tIt is entered automatically at the start, and left when enough blocks have been reported. Safe
\tmode that was entered by hand must be left by hand. forceExit also leaves it where that deletes
\tblocks which are newer than the NameNode's metadata."""
STAYS_ON = """\
hdfsd: safe mode stays on, because DataNodes have blocks that are newer than the metadata. Restore\
 newer metadata, or give these blocks up with -safemode forceExit"""
WAIT_S = 5
_WAIT = "wait"
_WORDS = {
    "enter": client_namenode.SAFEMODE_ENTER,
    "leave": client_namenode.SAFEMODE_LEAVE,
    "get": client_namenode.SAFEMODE_GET,
    _WAIT: client_namenode.SAFEMODE_GET,
    "forceExit": client_namenode.SAFEMODE_FORCE_EXIT,
}
_ACTIONS = {word.lower(): action for word, action in _WORDS.items()}
MISUSE = f"[-safemode {' | '.join(_WORDS)}]"


def run(filesystems: FileSystems, words: Sequence[str]) -> None:
    """Asks all NameNodes, even if one fails. An unknown word changes nothing and is no failure, as
    in Hadoop."""
    word = words[0].lower()
    if word not in _ACTIONS:
        print(f"Usage: hdfs dfsadmin {MISUSE}", file=sys.stderr)
        return
    filesystem = default_hdfs(filesystems)
    failures: list[HdfsdError] = []
    for address in filesystem.namenodes:
        try:
            is_on = _ask(filesystem, address, word)
        except AccessControl as error:
            # The other NameNodes would refuse this user too.
            failures.append(error)
            break
        except HdfsdError as error:
            failures.append(error)
            continue
        where = f" in {java_address(address, named=True)}" if filesystem.is_logical else ""
        print(f"Safe mode is {'ON' if is_on else 'OFF'}{where}", flush=True)
        if is_on and word == "leave":
            print(STAYS_ON, file=sys.stderr)
    raise_all(failures)


def report(filesystems: FileSystems, words: Sequence[str]) -> object:
    """Returns the result of `get` for `--json`."""
    if words[0].lower() != "get":
        raise UsageError("--json is valid only with get")
    filesystem = default_hdfs(filesystems)
    return report_each(filesystem, lambda node: {"safeMode": _ask(filesystem, node, "get")})


def _ask(filesystem: HdfsFileSystem, address: Address, word: str) -> bool:
    request = client_namenode.SetSafeModeRequestProto(action=_ACTIONS[word], checked=False)
    is_on = bool(filesystem.call_namenode(address, "setSafeMode", request).result)
    while is_on and word == _WAIT:
        time.sleep(WAIT_S)
        request.action = client_namenode.SAFEMODE_GET
        is_on = bool(filesystem.call_namenode(address, "setSafeMode", request).result)
    return is_on


COMMANDS: Mapping[str, Command] = {
    "-safemode": Command(
        Syntax(one_of(_WORDS, "<{}>", separator=" | ")), run, HELP, misuse=MISUSE, report=report
    ),
}
