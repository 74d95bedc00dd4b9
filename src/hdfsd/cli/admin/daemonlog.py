"""Adapter. `hdfsd daemonlog`: reads and sets log levels of a running daemon (Hadoop's LogLevel)."""

from __future__ import annotations

import asyncio
import re
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from html import unescape
from urllib.parse import urlencode

from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.command_syntax import (
    HELP,
    Argument,
    Option,
    Syntax,
    one_of,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError, PeerError, UsageError
from hdfsd.base.logs.logger_names import LEVELS
from hdfsd.io.site import configuration_of, current_user

_LOGGER = (Argument("HOST:HTTP_PORT"), Argument("LOGGER"))
GET = Option("-getlevel", *_LOGGER, required=True)
SET = Option("-setlevel", *_LOGGER, Argument("LEVEL", tuple(LEVELS)), required=True)
PROTOCOLS = ("http", "https")
PROTOCOL = Option("-protocol", one_of(PROTOCOLS))
SYNTAX = Syntax(GET, SET, PROTOCOL)
USAGE = f"""\
Usage: hdfsd daemonlog {GET} {PROTOCOL}
       hdfsd daemonlog {SET} {PROTOCOL}
Prints or sets the level of a logger, until the daemon ends. It may be one of Hadoop's.
LOGGER: a module such as hdfsd.rpc.server, a package such as hdfsd.rpc, or root.
LEVEL: OFF, FATAL, ERROR, WARN, INFO, DEBUG, TRACE or ALL."""
FAILED = 255
TIMEOUT_MS = 20_000
PAGE_BYTES_MAX = 1 << 20
HTTP_OK = 200
MARK = "<!-- OUTPUT -->"
"""The prefix of those lines of the page that this command prints."""
_COUNTS = {PROTOCOL.name: "one", GET.name: "two", SET.name: "three"}
_MESSAGES = Messages(
    unknown_option="Unexpected argument {word}",
    missing_value=lambda found: f"{found.option} needs {_COUNTS[found.option]} parameters",
    extra_argument="Unexpected argument {word}",
)


def _protocol(text: str) -> str:
    if text not in PROTOCOLS:
        raise UsageError(f"Invalid protocol: {text}")
    return text


@dataclass(frozen=True, slots=True)
class Request:
    address: str
    logger: str
    level: str | None
    protocol: str = "http"

    @classmethod
    def parse(cls, words: Sequence[str]) -> Request:
        """Parses the command line. Raises UsageError."""
        chosen: list[str] = []

        def choose(option: str, *values: str) -> list[str]:
            if chosen:
                raise UsageError(f"Redundant {option} command")
            chosen.extend(values)
            return chosen

        commands = {name: partial(choose, name) for name in (GET.name, SET.name)}
        line = parse_line(SYNTAX, words, _MESSAGES, {**commands, PROTOCOL.name: _protocol})
        if not chosen:
            raise UsageError("Must specify either -getlevel or -setlevel")
        address, logger, *level = chosen
        return cls(address, logger, level[0] if level else None, line.get(PROTOCOL.name, "http"))

    def url(self, user: str) -> str:
        level = {} if self.level is None else {"level": self.level}
        query = urlencode({"log": self.logger, **level, "user.name": user})
        return f"{self.protocol}://{self.address}/logLevel?{query}"


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 255 if the daemon does not answer."""
    conf, words = configuration_of(arguments)
    if HELP.intersection(words[:1]):
        print(USAGE)
        return 0
    try:
        request = Request.parse(words)
    except UsageError as error:
        print(f"daemonlog: {error}\n{USAGE}", file=sys.stderr)
        return FAILED
    url = request.url(current_user())
    print(f"Connecting to {url}")
    try:
        page = asyncio.run(_read(conf, url))
    except HdfsdError as error:
        print(f"daemonlog: {error}", file=sys.stderr)
        return FAILED
    for line in output(page):
        print(line)
    return 0


def output(page: str) -> Iterator[str]:
    """Yields the lines of the page that answer the request, as text."""
    for line in page.splitlines():
        if line.startswith(MARK):
            yield unescape(re.sub("<[^>]*>", "", line))


async def _read(conf: Configuration, url: str) -> str:
    from hdfsd.io.http.server_and_client import http_client_of

    http = http_client_of(conf)
    try:
        reply = await http.request("GET", url, connect_ms=TIMEOUT_MS, read_ms=TIMEOUT_MS)
        page = bytearray()
        async for chunk in reply.chunks():
            page += chunk
            if len(page) > PAGE_BYTES_MAX:
                raise PeerError(f"{url}: the page is longer than {PAGE_BYTES_MAX} bytes")
        if reply.status != HTTP_OK:
            raise PeerError(f"{url}: {reply.status} {reply.reason}")
        return page.decode("utf-8", "replace")
    finally:
        await http.close()
