"""Adapter. Gets the image for a report, from a file or from a cluster, and reads it."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from stat import S_ISREG

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ports.http import HttpClient, read_page
from hdfsd.cli.dfsadmin.fetch_image import download
from hdfsd.cli.inspect.oiv_files import opened_image
from hdfsd.daemons.web.metrics.jmx_client import read_bean
from hdfsd.namenode.image.usage.inode_table import Progress
from hdfsd.namenode.image.usage.report import Row
from hdfsd.namenode.image.usage.totals import Usage
from hdfsd.tools.console.local_files import check_digest

SMALL_BYTES = 1 << 20
ACCESS_TIME_KEY = "dfs.namenode.accesstime.precision"
_BEAN = "Hadoop:service=NameNode,name=FSNamesystem"
_TIMEOUT_MS = 10_000


@dataclass(frozen=True, slots=True)
class Image:
    path: str
    source: str
    """The name of the file, or the address of the NameNode."""
    saved_ms: int | None
    """When the image was saved; None if that is unknown."""
    later_transactions: int | None = None
    has_access_times: bool = True
    """False if the NameNode is known not to record reads."""

    @classmethod
    def in_file(cls, path: str) -> Image:
        found = os.stat(path)
        return cls(path, path, found.st_mtime_ns // 10**6 if S_ISREG(found.st_mode) else None)

    @contextmanager
    def usage(self, small_bytes: int, progress: Progress) -> Iterator[Usage]:
        """Reads the image. Ages are counted back from the time when it was saved."""
        with opened_image(self.path) as reader:
            check_digest(self.path)
            yield Usage(reader, self.saved_ms or int(time.time() * 1000), small_bytes, progress)

    def described(self, usage: Usage) -> Row:
        seen = "on" if usage.table.has_reads else "not_seen"
        return {
            "source": self.source,
            "namespace_id": usage.info.namespaceId,
            "txid": usage.info.transactionId,
            "saved_ms": self.saved_ms,
            "newest_change_ms": usage.table.newest_change_ms,
            "later_transactions": self.later_transactions,
            "access_times": seen if self.has_access_times else "off",
        }


async def fetch(conf: Configuration, url: str, directory: str, progress: Progress) -> Image:
    """Downloads the newest checkpoint of the NameNode at `url`, which may be Hadoop's."""
    from hdfsd.io.http.server_and_client import http_client_of

    client, image = http_client_of(conf), Image(os.path.join(directory, "checkpoint"), url, None)
    try:
        before = await _asked(client, image)
        await download(conf, url, image.path, progress)
        after = await _asked(client, image)
    finally:
        await client.close()
    if before.saved_ms != after.saved_ms:  # The download may be either of the two checkpoints.
        return replace(image, has_access_times=after.has_access_times)
    return after


async def _asked(client: HttpClient, image: Image) -> Image:
    """Adds the checkpoint's time, its lag and the setting of access times from /jmx and /conf.
    Errors are ignored, because a site may restrict these pages."""
    with suppress(HdfsdError):
        bean = await read_bean(client, image.source, _BEAN, timeout_ms=_TIMEOUT_MS)
        image = replace(
            image,
            saved_ms=bean.get("LastCheckpointTime") or None,
            later_transactions=bean.get("TransactionsSinceLastCheckpoint"),
        )
        page = await read_page(client, f"{image.source}/conf?name={ACCESS_TIME_KEY}", _TIMEOUT_MS)
        is_off = re.search(rb"<value>\s*(0+|-[0-9]+)[a-z]*\s*</value>", page)
        image = replace(image, has_access_times=not is_off)
    return image
