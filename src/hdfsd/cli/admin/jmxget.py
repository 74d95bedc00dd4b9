"""Adapter. `hdfsd jmxget`: attributes of a daemon's beans, for scripts (Hadoop's tools.JMXGet).

Hadoop's tool uses RMI to reach a JVM that was started with a JMX port. This one reads the same
beans from the page /jmx, which the daemons of Hadoop and hdfsd serve without further settings.
"""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from hdfsd.base.command_syntax import (
    HELP,
    Argument,
    Option,
    Syntax,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import WILDCARDS, namenodes, nameservice_ids
from hdfsd.base.config.web_addresses import (
    HttpPolicy,
    TlsAddress,
    http_policy,
    url_of,
    web_address,
    web_addresses,
)
from hdfsd.base.errors import ConfigError, HdfsdError, UsageError
from hdfsd.base.ids import Address
from hdfsd.base.java.numbers import java_double
from hdfsd.io.site import configuration_of

HTTP_KEYS: Mapping[str, tuple[str, str]] = {
    "NameNode": ("dfs.namenode.http-address", "dfs.namenode.https-address"),
    "DataNode": ("dfs.datanode.http.address", "dfs.datanode.https.address"),
    "JournalNode": ("dfs.journalnode.http-address", "dfs.journalnode.https-address"),
    "SecondaryNameNode": (
        "dfs.namenode.secondary.http-address",
        "dfs.namenode.secondary.https-address",
    ),
}
SYNTAX = Syntax(
    Option(
        "-server", Argument("<host>"), description="the host of the daemon (default: localhost)"
    ),
    Option(
        "-port",
        Argument("<port>"),
        description="its HTTP port, where Hadoop's jmxget takes a JMX port\n"
        "(default: as configured)",
    ),
    Option(
        "-service",
        Argument("<service>", tuple(HTTP_KEYS)),
        description="NameNode (default), DataNode, JournalNode or SecondaryNameNode",
    ),
    Option(
        "-localVM",
        Argument("<url>"),
        description="refused: it names a Java process, and hdfsd reads beans over HTTP",
        supported=False,
    ),
    spelling="[-server HOST] [-port PORT] [-service SERVICE] [ATTRIBUTE ...]",
)
USAGE = f"""\
Usage: hdfsd jmxget {SYNTAX}
Prints attributes of a daemon's beans as NAME=VALUE: those that are named, or all. The value is
empty if no bean has the attribute.
{SYNTAX.help_table()}
Lists and tables are printed as JSON, where Hadoop's jmxget prints the name of a Java class."""
FAILED = 255
TIMEOUT_MS = 20_000
NOT_ATTRIBUTES = frozenset(("name", "modelerType"))
"""The keys that the page adds to the attributes of a bean."""


@dataclass(frozen=True, slots=True)
class Request:
    """The options and attribute names of a command line."""

    options: Mapping[str, str]
    attributes: Sequence[str]

    @classmethod
    def parse(cls, words: Sequence[str]) -> Request:
        """Parses the command line, whose options end at the first other word. Raises
        UsageError."""
        rest, options = list(words), {}
        while rest and rest[0].startswith("-"):
            word, equals, value = rest.pop(0).lstrip("-").partition("=")
            name = f"-{word}"
            if name not in SYNTAX.options:
                raise UsageError(f"Unrecognized option: {name}")
            if not SYNTAX.options[name].supported:
                raise UsageError(f"{name} names a Java process: write -server HOST -port HTTP_PORT")
            if not equals and not rest:
                raise UsageError(f"Missing argument for option: {word}")
            options[name] = value if equals else rest.pop(0)
        return cls(options, rest)

    @property
    def service(self) -> str:
        return self.options.get("-service", "NameNode")


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 255 if the daemon gives no answer."""
    conf, words = configuration_of(arguments)
    if HELP.intersection(words[:1]):
        print(USAGE)
        return 0
    try:
        request = Request.parse(words)
        address = http_address(conf, request)
    except ConfigError as error:
        print(f"Invalid args\n{error}\n{USAGE}", file=sys.stderr)
        return FAILED
    print(
        f"init: server={address.host};port={address.port};service={request.service}",
        file=sys.stderr,
    )
    try:
        beans = asyncio.run(_read(conf, address, request.service))
    except HdfsdError as error:
        print(f"jmxget: {error}", file=sys.stderr)
        return FAILED
    if not beans:
        print(f"{address} has no beans of the service {request.service}", file=sys.stderr)
    beans.sort(key=lambda bean: sorted_name(bean["name"]))
    for name in request.attributes:
        print(f"key = {name}", file=sys.stderr)
        print(f"{name}={value_text(next((b[name] for b in beans if name in b), None))}")
    if not request.attributes:
        _print_all(beans)
    return 0


def http_address(conf: Configuration, request: Request) -> Address:
    """Returns the daemon's HTTP address. Without `-server` and `-port`, the NameNode is the first
    one in the configuration, if there is any. Raises ConfigError."""
    service, options = request.service, request.options
    if "-port" in options:
        try:
            typed = Address.parse(f"{options.get('-server', 'localhost')}:{options['-port']}")
        except ValueError as error:
            raise ConfigError(f"-port {options['-port']}: {error}") from error
        return web_address(typed.host, typed.port, tls=http_policy(conf) is HttpPolicy.HTTPS_ONLY)
    if service not in HTTP_KEYS:
        raise ConfigError(f"-service {service}: add its HTTP port with -port")
    if service == "NameNode" and "-server" not in options:
        with suppress(ConfigError):
            return namenodes(conf, nameservice_ids(conf)[0])[0].http
    address, _ = web_addresses(conf, *HTTP_KEYS[service])
    # A certificate names a host, rarely localhost, so TLS needs the configured name.
    named = isinstance(address, TlsAddress) and address.host not in WILDCARDS
    return replace(address, host=options.get("-server", address.host if named else "localhost"))


async def _read(conf: Configuration, address: Address, service: str) -> list[dict[str, Any]]:
    from hdfsd.daemons.web.metrics.jmx_client import read_beans
    from hdfsd.io.http.server_and_client import http_client_of

    http = http_client_of(conf)
    try:
        pattern = f"Hadoop:service={service},*"
        return await read_beans(http, url_of(address), pattern, timeout_ms=TIMEOUT_MS)
    finally:
        await http.close()


def _print_all(beans: Sequence[Mapping[str, Any]]) -> None:
    for bean in beans:
        print(f">>>>>>>>jmx name: {sorted_name(bean['name'])}", file=sys.stderr)
        for name, value in bean.items():
            if name not in NOT_ATTRIBUTES:
                print(f"{name}={value_text(value)}")


def sorted_name(name: str) -> str:
    """Returns the keys of a bean's name in alphabetical order
    (getCanonicalKeyPropertyListString)."""
    return ",".join(sorted(name.partition(":")[2].split(",")))


def value_text(value: object) -> str:
    """Formats a value as Java prints it, but lists and objects as JSON."""
    if value is None:
        return ""
    if isinstance(value, str):
        return value
    return java_double(value) if isinstance(value, float) else json.dumps(value)
