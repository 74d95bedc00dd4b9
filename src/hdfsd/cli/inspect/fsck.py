"""Adapter. `hdfsd fsck`: prints the report of the active NameNode (hdfs.tools.DFSck)."""

from __future__ import annotations

import asyncio
import codecs
import json
import re
import sys
from collections.abc import AsyncIterator, Sequence
from contextlib import suppress
from urllib.parse import quote, urljoin

from hdfsd.base.command_syntax import HELP
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import REFUSED_LOGINS, FileNotFound, HdfsdError, IOFault, UsageError
from hdfsd.base.java.versions import is_older
from hdfsd.base.ports.http import HttpClient
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem, NotFound
from hdfsd.io.security.login import client_login
from hdfsd.io.site import configuration_of
from hdfsd.protocol.wire.hadoop_versions import SINCE, too_old
from hdfsd.tools.console.daemon_calls import http_address
from hdfsd.tools.console.fsck_options import (
    FAILED,
    USAGE,
    FsckRequest,
    corrupt_blocks_page,
    exit_code,
    parse,
)
from hdfsd.tools.console.generic_usage import GENERIC_USAGE
from hdfsd.tools.console.paths_and_commands import absolute, resolved

HTTP_OK = 200
_WITH_STAMP = re.compile(r"blk_-?\d+_\d+")


def main(arguments: Sequence[str]) -> int:
    """Returns the exit codes of Hadoop's fsck, but FAILED instead of 0 if nothing was checked."""
    conf, words = configuration_of(arguments)
    if len(words) == 1 and words[0] in HELP:
        print(USAGE, GENERIC_USAGE, sep="\n")
        return 0
    if not words or arguments[0] == "-files":  # Hadoop takes this for a generic option.
        return _misused()
    try:
        request = parse(words)
    except UsageError as error:
        print(error, file=sys.stderr)
        return _misused()
    filesystems = FileSystems(conf)
    try:
        url = _url(filesystems, request)
    except REFUSED_LOGINS as error:
        print(f"fsck: {error.message}", file=sys.stderr)
        return FAILED
    except (HdfsdError, OSError) as error:
        reason = str(error).partition("\n")[0]
        print(f"FileSystem is inaccessible due to:\n{reason}", file=sys.stderr)
        url = None
    finally:
        filesystems.close()
    if url is None:
        print("DFSck exiting.", file=sys.stderr)
        return FAILED
    print(f"Connecting to namenode via {url}", file=sys.stderr)
    for name in filter(_WITH_STAMP.fullmatch, request.block_ids):
        short = name.rpartition("_")[0]
        print(f"fsck: {name}: write {short}, without the generation stamp", file=sys.stderr)
    timeouts_ms = (
        conf.get_duration_ms("dfs.client.fsck.connect.timeout"),
        conf.get_duration_ms("dfs.client.fsck.read.timeout"),
    )
    return asyncio.run(_ask(conf, url, timeouts_ms, request, words))


def _misused() -> int:
    print(USAGE, GENERIC_USAGE, sep="\n", file=sys.stderr)
    return FAILED


def _url(filesystems: FileSystems, request: FsckRequest) -> str | None:
    """Returns the URL of the report, or None if the path is not in HDFS. Raises HdfsdError, also if
    the path does not exist."""
    filesystem = filesystems.of(request.path)
    filesystem, path = resolved(filesystem, absolute(filesystem, request.path))
    is_plain = request.path.startswith("/") or filesystem is not filesystems.of(request.path)
    try:
        filesystem.status(path)
    except NotFound:
        shown = path if is_plain else filesystem.uri.removesuffix("/") + path
        raise FileNotFound(f"File does not exist: {shown}") from None
    if not isinstance(filesystem, HdfsFileSystem):
        print(f"FileSystem is {filesystem.uri}", file=sys.stderr)
        return None
    address = http_address(filesystems, filesystem)
    url = f"{url_of(address)}/fsck?{request.query(filesystem.user, path)}"
    login = client_login(filesystems.conf)
    if login.settings.kerberos and login.real_user:
        url += f"&doas={quote(login.user)}"
    return url


async def _ask(
    conf: Configuration,
    url: str,
    timeouts_ms: tuple[int, int],
    request: FsckRequest,
    words: Sequence[str],
) -> int:
    # The HTTP library would slow down the answer to wrong options.
    from hdfsd.io.http.server_and_client import http_client_of

    client = http_client_of(conf)
    try:
        if newer := [word for word in words if f"fsck{word}" in SINCE]:
            await _warn_of_ignored(client, url, timeouts_ms, newer)
        if request.lists_corrupt_blocks:
            return await _list_corrupt_blocks(client, url, timeouts_ms, request.path)
        last = "is CORRUPT"  # Hadoop treats an empty report as corrupt.
        async for lines in _lines(client, url, timeouts_ms):
            print("\n".join(lines), flush=True)
            last = lines[-1]
        return exit_code(last)
    finally:
        await client.close()


async def _warn_of_ignored(
    client: HttpClient, url: str, timeouts_ms: tuple[int, int], options: Sequence[str]
) -> None:
    """Names the options that the NameNode is too old for, if its /jmx shows its version."""
    page = urljoin(url, "/jmx?get=Hadoop:service=NameNode,name=NameNodeInfo::SoftwareVersion")
    with suppress(HdfsdError, LookupError, ValueError):
        text = "".join([line async for part in _lines(client, page, timeouts_ms) for line in part])
        version = json.loads(text)["beans"][0]["SoftwareVersion"]
        for option in options:
            if is_older(version, SINCE[name := f"fsck{option}"]):
                why = too_old(option, name).message
                print(f"fsck: {why}, so the option has no effect", file=sys.stderr)


async def _list_corrupt_blocks(
    client: HttpClient, url: str, timeouts_ms: tuple[int, int], path: str
) -> int:
    """Requests and prints the list of corrupt blocks, page by page."""
    count = cookie = 0
    while True:
        address = f"{url}&startblockafter={cookie}" if cookie else url
        lines = [line async for part in _lines(client, address, timeouts_ms) for line in part]
        page = corrupt_blocks_page(lines)
        if page.error:
            denied = page.error.startswith("Access denied for user")
            text = "Permission denied" if denied else page.error
            print(f"Failed to open path '{path}': {text}")
            return FAILED
        if page.lines and not count:
            print(f"The list of corrupt blocks under path '{path}' are:")
        count += len(page.lines)
        print("".join(f"{line}\n" for line in page.lines), end="", flush=True)
        if page.cookie is None:
            break
        cookie = page.cookie
    print(f"The filesystem under path '{path}' has {count} CORRUPT blocks", flush=True)
    return FAILED if count else 0


async def _lines(
    client: HttpClient, url: str, timeouts_ms: tuple[int, int]
) -> AsyncIterator[list[str]]:
    """Yields the lines of a page in batches, as they arrive. Raises HdfsdError for an error status
    or a truncated page."""
    connect_ms, read_ms = timeouts_ms
    reply = await client.request("GET", url, connect_ms=connect_ms, read_ms=read_ms)
    try:
        if reply.status != HTTP_OK:
            raise IOFault(
                f"Server returned HTTP response code: {reply.status} for URL: {url}"
                f" ({reply.reason})"
            )
        decoder = codecs.getincrementaldecoder("utf-8")("replace")
        rest = ""
        async for chunk in reply.chunks():
            *lines, rest = (rest + decoder.decode(chunk)).split("\n")
            if lines:
                yield lines
        if rest:
            yield [rest]
    finally:
        await reply.close()
