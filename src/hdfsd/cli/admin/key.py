"""Adapter. `hdfsd key`: manages the keys of a KMS, with the output of `hadoop key` (KeyShell)."""

from __future__ import annotations

import asyncio
import re
import sys
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.command_syntax import HELP, Argument, Option, Syntax
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.key_provider import PROVIDER_KEY, KeyProviderSettings
from hdfsd.base.errors import RemoteFault, UsageError
from hdfsd.base.java.formats import date_text
from hdfsd.base.java.hash_map_order import hash_map_order
from hdfsd.base.ports.key_provider import KeyMetadata, KeyOptions, KeyProvider
from hdfsd.io.prompt import confirm
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.generic_usage import GENERIC, GENERIC_USAGE

NAME = Argument("<keyname>")
PROVIDER = Option(
    "-provider", Argument("<provider>"), description=f"the KMS (default: {PROVIDER_KEY})"
)
STRICT = Option("-strict", description="has no effect, because a KMS needs no password")
SHARED = (PROVIDER, STRICT, Option("-help"))
SYNTAX = Syntax(
    commands={
        "create": Syntax(
            NAME,
            Option("-cipher", Argument("<cipher>"), description="default: AES/CTR/NoPadding"),
            Option(
                "-size",
                Argument("<size>", ("128", "192", "256")),
                description="the length in bits: 128 (default), 192 or 256",
            ),
            Option("-description", Argument("<description>"), description="a text for `list`"),
            Option(
                "-attr",
                Argument("<attribute=value>"),
                description="an attribute; key.acl.name chooses the key's rules",
                repeated=True,
            ),
            *SHARED,
            description="Creates a key. Its name must be in lower case.",
        ),
        "roll": Syntax(
            NAME, *SHARED, description="Adds a version to a key. New files use that version."
        ),
        "delete": Syntax(
            NAME,
            Option("-f", alias="-force", spelling="-f", description="does not ask first"),
            *SHARED,
            description="Deletes all versions of a key. Its files can never be read again.",
        ),
        "list": Syntax(
            Option("-metadata", description="also shows the properties of each key"),
            *SHARED,
            description="Lists the names of the keys.",
        ),
        "invalidateCache": Syntax(
            NAME, *SHARED, description="Makes each server of the KMS forget its copy of a key."
        ),
    },
    generic=GENERIC.values(),
)


@dataclass(slots=True)
class _Request:
    command: str
    name: str = ""
    options: dict[str, str] = field(default_factory=dict)
    attributes: dict[str, str] = field(default_factory=dict)

    def add_attribute(self, text: str) -> str:
        name, _, value = (part.strip() for part in text.partition("="))
        if not name or not value:
            raise UsageError("Attributes must be in attribute=value form")
        if name in self.attributes:
            raise UsageError(f'attribute "{name}" was repeated')
        self.attributes[name] = value
        return text


def usage(command: str | None = None) -> str:
    """Returns the help of one subcommand, or else of all."""
    return SYNTAX.help_of("key", command)


def main(arguments: Sequence[str]) -> int:
    """Returns 0 or 1. As in Hadoop, `-help` gives 1, and no argument at all gives 0."""
    conf, words = configuration_of(arguments)
    command = next((word for word in words if word in SYNTAX.commands), None)
    if not words or any(word in HELP for word in words):
        print(usage(command))
        return int("-help" in words)
    try:
        request = _parsed(command, words)
    except UsageError as error:
        print(f"key: {error}\n{GENERIC_USAGE if command is None else ''}", file=sys.stderr, end="")
        print(usage(command))
        return 1
    try:
        asyncio.run(_run(conf, request))
    except RemoteFault as error:
        kind = error.wire_class.rpartition(".")[2]
        failure = "Executing command failed with the following exception"
        print(f"{failure}: {kind}: {error.message}", file=sys.stderr)
        return 1
    except _Declined:
        return 1
    return 0


def _parsed(command: str | None, words: list[str]) -> _Request:
    """Reads a command line. As in Hadoop, options may also precede the subcommand."""
    if command is None:
        raise UsageError(f"{words[0]}: unknown command")
    syntax, request = SYNTAX.commands[command], _Request(command)
    messages = Messages(missing_value="{option} needs a value")
    line = parse_line(syntax, words, messages, {"-attr": request.add_attribute})
    others = line.arguments
    if not re.fullmatch("[0-9]{1,9}", size := line.get("-size", "0")):
        raise UsageError(f"-size needs a number of bits, not {size!r}")
    unexpected = [word for word in others if word.startswith("-")] or others[1 + syntax.most :]
    if unexpected or others[:1] != [command]:
        raise UsageError(f"unexpected argument {(unexpected or others or words)[0]}")
    if len(others) <= syntax.least:
        raise UsageError(f"{command} needs the name of a key")
    return replace(request, name="".join(others[1:]), options=line)


async def _run(conf: Configuration, request: _Request) -> None:
    from hdfsd.io.http.server_and_client import http_client_of
    from hdfsd.io.security.kms_login import own_key_provider
    from hdfsd.io.security.login import client_login

    settings = KeyProviderSettings.from_configuration(conf)
    http = http_client_of(conf)
    try:
        uri = request.options.get("-provider")
        provider = own_key_provider(settings, http, client_login(conf), uri)
        work, failure = _COMMANDS[request.command]
        try:
            await work(provider, request, conf)
        except RemoteFault, _Declined:
            print(failure.format(name=request.name, uri=provider.uri))
            raise
        if request.command != "list":
            print(f"{provider.uri} has been updated.")
    finally:
        await http.close()


class _Declined(Exception):
    """The user has answered a question with no."""


async def _create(provider: KeyProvider, request: _Request, conf: Configuration) -> None:
    given, order = request.options, hash_map_order([*request.attributes])
    options = KeyOptions(
        cipher=given.get("-cipher") or conf.value("hadoop.security.key.default.cipher"),
        bits=int(given.get("-size", 0)) or conf.value("hadoop.security.key.default.bitlength"),
        description=given.get("-description"),
        attributes={name: request.attributes[name] for name in order},
    )
    await provider.create(request.name, options)
    pairs = [f"{name}={value}" for name, value in options.attributes.items()]
    attributes = f"{{{', '.join(pairs)}}}" if pairs else "null"
    print(
        f"{request.name} has been successfully created with options Options{{cipher="
        f"'{options.cipher}', bitLength={options.bits}, description='{_description(options)}',"
        f" attributes={attributes}}}."
    )


async def _roll(provider: KeyProvider, request: _Request, conf: Configuration) -> None:
    print(f"Rolling key version from KeyProvider: {provider.uri}\n  for key name: {request.name}")
    await provider.roll(request.name)
    print(f"{request.name} has been successfully rolled.")


async def _delete(provider: KeyProvider, request: _Request, conf: Configuration) -> None:
    if "-f" not in request.options and not confirm(
        f"You are about to DELETE all versions of  key {request.name} from KeyProvider"
        f" {provider.uri}. Continue? "
    ):
        raise _Declined
    print(f"Deleting key: {request.name} from KeyProvider: {provider.uri}")
    await provider.delete(request.name)
    print(f"{request.name} has been successfully deleted.")


async def _list(provider: KeyProvider, request: _Request, conf: Configuration) -> None:
    names = await provider.names()
    print(f"Listing keys for KeyProvider: {provider.uri}")
    for name in names:
        if "-metadata" in request.options:
            print(f"{name} : {_metadata_text(await provider.metadata(name))}")
        else:
            print(name)


async def _invalidate(provider: KeyProvider, request: _Request, conf: Configuration) -> None:
    print(f"Invalidating cache on KeyProvider: {provider.uri}\n  for key name: {request.name}")
    await provider.invalidate_cache(request.name)
    print(f"Cached keyversions of {request.name} has been successfully invalidated.")


def _description(options: KeyOptions) -> str:
    return "null" if options.description is None else options.description


def _metadata_text(metadata: KeyMetadata | None) -> str:
    if metadata is None:
        return "null"
    attributes = ", ".join(f"[{name}={value}]" for name, value in metadata.attributes.items())
    return (
        f"cipher: {metadata.cipher}, length: {metadata.bits}, description:"
        f" {_description(metadata)}, created: {date_text(metadata.created_ms)}, version:"
        f" {metadata.versions}, attributes: {f'{attributes} ' if attributes else 'null'}"
    )


_COMMANDS: Mapping[
    str, tuple[Callable[[KeyProvider, _Request, Configuration], Awaitable[None]], str]
] = {
    "create": (_create, "{name} has not been created."),
    "roll": (_roll, "Cannot roll key: {name} within KeyProvider: {uri}."),
    "delete": (_delete, "{name} has not been deleted."),
    "list": (_list, "Cannot list keys for KeyProvider: {uri}"),
    "invalidateCache": (
        _invalidate,
        "Cannot invalidate cache for key: {name} within KeyProvider: {uri}.",
    ),
}
"""The function of each subcommand, and the line that reports its failure."""
