"""Adapter. Reads and writes files through hdfs-native.

hdfsd itself does not use this module. It stays for programs that import it from an earlier release.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from hdfsd.base.errors import FileNotFound, HdfsdError, RemoteFault
from hdfsd.config.configuration import Configuration
from hdfsd.config.proxy_providers import KEY as PROVIDER_KEY
from hdfsd.config.proxy_providers import Search, host_of, provider_of
from hdfsd.config.settings.client import ClientSettings

if TYPE_CHECKING:
    import hdfs_native

NATIVE_ERROR = re.compile(r'RPCError\("([\w.$]+)", "(.*?)(?:\\n|"\)$)', re.DOTALL)
"""A NameNode's error in the text of hdfs-native: its class and the first line of the message."""
NO_SITE_FILES = os.devnull
"""The configuration directory for hdfs-native. The library gets all values from this module,
because it can't read every site file."""
NATIVE_SEARCHES = (Search.IN_TURN, Search.READING_OBSERVERS)


class NativeFiles:
    """The files of one nameservice or NameNode."""

    def __init__(self, conf: Configuration, settings: ClientSettings, authority: str) -> None:
        self._conf = conf
        self._settings = settings
        self._authority = authority
        self._made: hdfs_native.Client | None = None

    def read(self, path: str, start: int) -> Iterator[bytes]:
        """Yields the bytes of a file from `start` on."""
        reader = _translated(lambda: self._client().read(path))
        chunks = reader.read_range_stream(start, max(0, len(reader) - start))
        while (chunk := _translated(lambda: next(chunks, None))) is not None:
            yield chunk

    def write(self, path: str, chunks: Iterator[bytes]) -> None:
        """Replaces the file that has just been created."""
        import hdfs_native

        options = hdfs_native.WriteOptions(
            block_size=self._settings.block_size,
            replication=self._settings.replication,
            permission=0o666 & ~self._settings.umask,
            overwrite=True,
            create_parent=True,
        )
        writer = _translated(lambda: self._client().create(path, options))
        for chunk in chunks:
            _translated(lambda data=chunk: writer.write(data))  # type: ignore[misc]
        _translated(writer.close)

    def _client(self) -> hdfs_native.Client:
        if self._made is None:
            import hdfs_native

            # hdfs-native determines the user as Hadoop does: HADOOP_USER_NAME, else the OS user.
            self._made = hdfs_native.Client(
                f"hdfs://{self._authority}", self.values(), config_dir=NO_SITE_FILES
            )
        return self._made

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


def _translated(work: Callable[[], Any]) -> Any:
    """Converts errors of hdfs-native to hdfsd's, with the NameNode's
    own message if there is one."""
    try:
        return work()
    except FileNotFoundError as error:
        raise FileNotFound(str(error)) from error
    except (RuntimeError, OSError, ValueError) as error:
        raise fault_of(str(error)) from error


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
