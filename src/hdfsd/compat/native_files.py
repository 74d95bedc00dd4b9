"""Adapter. The interface of the former adapter for hdfs-native, on hdfsd's own client.

hdfsd itself does not use this module. It stays for programs that import it from an earlier release.
"""

from __future__ import annotations

import os
import re
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from hdfsd.base.errors import HdfsdError, RemoteFault
from hdfsd.client.file_reader import Span
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.config.configuration import Configuration
from hdfsd.config.proxy_providers import KEY as PROVIDER_KEY
from hdfsd.config.proxy_providers import Search, host_of, provider_of
from hdfsd.config.settings.client import ClientSettings
from hdfsd.fs.filesystems import HdfsFileSystem
from hdfsd.fs.runners import ThreadRunner

NATIVE_ERROR = re.compile(r'RPCError\("([\w.$]+)", "(.*?)(?:\\n|"\)$)', re.DOTALL)
"""A NameNode's error in the text of hdfs-native: its class and the first line of the message."""
NO_SITE_FILES = os.devnull
"""The configuration directory for a program that passes `NativeFiles.values` to hdfs-native."""
NATIVE_SEARCHES = (Search.IN_TURN, Search.READING_OBSERVERS)


class NativeFiles:
    """The files of one nameservice or NameNode."""

    def __init__(self, conf: Configuration, settings: ClientSettings, authority: str) -> None:
        self._conf = conf
        self._settings = settings
        self._authority = authority

    def read(self, path: str, start: int) -> Iterator[bytes]:
        """Yields the bytes of a file from `start` on."""
        with self._connected() as files:
            yield from files.read(path, Span(start))

    def write(self, path: str, chunks: Iterator[bytes]) -> None:
        """Creates or replaces a file, and syncs each block to the DataNodes' disks."""
        flags = FLAGS["CREATE"] | FLAGS["OVERWRITE"] | FLAGS["SYNC_BLOCK"]
        mode = 0o666 & ~self._settings.umask
        with self._connected() as files, files.create(path, NewFile(flags, mode, mode)) as writer:
            for chunk in chunks:
                writer.write(chunk)

    @contextmanager
    def _connected(self) -> Iterator[HdfsFileSystem]:
        """Yields a client for one operation, because callers never close this object."""
        runner = ThreadRunner()
        files = HdfsFileSystem(self._conf, self._settings, self._authority, runner=runner)
        try:
            yield files
        finally:
            # The garbage collector may end an abandoned read in the runner's own thread or at the
            # program's exit. Waiting for `close` would hang in both cases.
            if runner.needs_this_thread:
                threading.Thread(target=files.close, daemon=True).start()
            elif not sys.is_finalizing():
                files.close()

    def values(self) -> dict[str, str]:
        """Returns the configuration with a proxy provider that hdfs-native supports, and with lists
        and addresses in their plain form."""
        host = host_of(self._authority)
        values = dict(self._conf.set_values())
        values["dfs.nameservices"] = ",".join(self._settings.nameservices)
        for service, nodes in self._settings.nameservices.items():
            if nodes[0].node_id:
                values[f"dfs.ha.namenodes.{service}"] = ",".join(node.node_id for node in nodes)
            for node in nodes:
                name = ".".join(filter(None, (service, node.node_id)))
                values[f"dfs.namenode.rpc-address.{name}"] = str(node.rpc)
        if provider_of(self._conf, host).search not in NATIVE_SEARCHES:
            values[f"{PROVIDER_KEY}.{host}"] = Search.IN_TURN.value
        return values


def fault_of(text: str) -> HdfsdError:
    """Returns the error that a text of hdfs-native describes."""
    found = NATIVE_ERROR.search(text)
    if found is not None:
        return RemoteFault.of(found[1], found[2].replace('\\"', '"'))
    # Other errors have the form `RPC error: <java class> <message with stack trace>`.
    first = text.splitlines()[0] if text else "hdfs-native gave no reason"
    _, separator, rest = first.partition("RPC error: ")
    if not separator:
        return HdfsdError(first)
    java_class, _, message = rest.partition(" ")
    return RemoteFault.of(java_class, message)
