"""Adapter. `hdfsd dfsadmin -fetchImage`: downloads an image (DFSAdmin.fetchImage)."""

from __future__ import annotations

import asyncio
import hashlib
import os
from collections.abc import Callable, Mapping, Sequence
from typing import BinaryIO

from hdfsd.base.command_syntax import (
    Argument,
    Source,
    Syntax,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import IOFault
from hdfsd.base.ports.http import HttpReply
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.tools.console.daemon_calls import Command, default_hdfs, http_address
from hdfsd.tools.console.local_files import replaced

HELP = "Downloads the newest image of the active NameNode."
NAME_HEADER = "x-image-edits-name"
DIGEST_HEADER = "x-md5-digest"
_Progress = Callable[[int, int], None]


def run(filesystems: FileSystems, words: Sequence[str]) -> None:
    http = http_address(filesystems, default_hdfs(filesystems))
    asyncio.run(download(filesystems.conf, url_of(http), words[0]))


async def download(
    conf: Configuration, pages_url: str, place: str, progress: _Progress = lambda done, total: None
) -> None:
    """Saves the newest image of a NameNode as a file, or in a directory."""
    url = f"{pages_url}/imagetransfer?getimage=1&txid=latest"
    timeout_ms = conf.get_duration_ms("dfs.image.transfer.timeout")
    # The HTTP library would slow down the start of the other commands.
    from hdfsd.io.http.server_and_client import http_client_of

    client = http_client_of(conf)
    try:
        reply = await client.request("GET", url, connect_ms=timeout_ms, read_ms=timeout_ms)
        try:
            if reply.status != 200:
                raise IOFault(
                    f"Image transfer servlet at {url} failed with status code {reply.status}:"
                    f" {reply.reason}"
                )
            with replaced(_target(place, reply.headers)) as file:
                await _save(url, reply, file, progress)
        finally:
            await reply.close()
    finally:
        await client.close()


def _target(place: str, headers: Mapping[str, str]) -> str:
    """Returns the file to write. In a directory, the file gets the name that it has on the
    NameNode."""
    if not os.path.isdir(place):
        return place
    name = os.path.basename(headers.get(NAME_HEADER, ""))
    if not name:
        raise IOFault("No filename header provided by server")
    return os.path.join(place, name)


async def _save(url: str, reply: HttpReply, file: BinaryIO, progress: _Progress) -> None:
    wanted = reply.headers.get("content-length")
    digest, size = hashlib.md5(usedforsecurity=False), 0
    async for chunk in reply.chunks():
        file.write(chunk)
        digest.update(chunk)
        size += len(chunk)
        progress(size, int(wanted or 0))
    if wanted is not None and int(wanted) != size:
        raise IOFault(f"{url}: {size} of {wanted} bytes have arrived; try again")
    if reply.headers.get(DIGEST_HEADER) not in (None, digest.hexdigest()):
        raise IOFault(f"{url}: the image was damaged on its way (other MD5 digest); try again")


COMMANDS: Mapping[str, Command] = {
    "-fetchImage": Command(Syntax(Argument("<local directory>", Source.LOCAL_FILES)), run, HELP),
}
