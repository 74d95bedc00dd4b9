"""Adapter. `hdfsd fetchdt`: fetches, renews, cancels and prints delegation tokens (Hadoop's
DelegationTokenFetcher)."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from dataclasses import replace

from hdfsd.base import uris
from hdfsd.base.command_parser import parse_line
from hdfsd.base.command_syntax import Argument, Option, Source, Syntax
from hdfsd.base.control_characters import escape_controls
from hdfsd.base.errors import HdfsdError
from hdfsd.base.tokens import Token
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.client.fs.token_issuers import KmsIssuer, issuer_at, issuer_of
from hdfsd.io.security.held_tokens import read_token_file, write_token_file
from hdfsd.io.security.login import login_of
from hdfsd.io.site import configuration_of
from hdfsd.protocol.security.tokens import encoding
from hdfsd.protocol.security.tokens.token_files import token_file
from hdfsd.tools.console.generic_usage import GENERIC, GENERIC_USAGE
from hdfsd.tools.console.paths_and_commands import message_of

SYNTAX = Syntax(
    Option(
        "--webservice",
        Argument("<url>"),
        description="The NameNode's URL (http:// or https://), or that of another file system",
    ),
    Option("--renewer", Argument("<name>"), description="The user who may renew the new token"),
    Option("--cancel", description="Cancel the tokens in the file"),
    Option("--renew", description="Renew the tokens in the file; only their renewer may do that"),
    Option("--print", description="Print the tokens in the file, without their passwords"),
    Option("--verbose", description="With --print, also show the dates and the key of each token"),
    Option("--help", alias="-h", hidden=True),
    Argument("<token file>", Source.LOCAL_FILES),
    generic=GENERIC.values(),
)
USAGE = f"""\
fetchdt retrieves delegation tokens from the NameNode

fetchdt <opts> <token file>
Options:
{SYNTAX.help_table()}
{GENERIC_USAGE}"""
_HDFS_KINDS = (encoding.HDFS_KIND, encoding.WEBHDFS_KIND, encoding.SWEBHDFS_KIND)


def main(arguments: Sequence[str]) -> int:
    """Returns 1 after an error or the help."""
    conf, words = configuration_of(arguments, anywhere=True)
    options, files = _parse(words)
    if "--help" in options:
        print(USAGE)
        return 1
    if len(options.keys() & {"--cancel", "--renew", "--print"}) > 1:
        return _misuse("Only specify cancel, renew or print.")
    if len(files) != 1 or not files[0] or files[0].startswith("-"):
        return _misuse("Must specify exactly one token file")
    path = uris.parse(files[0]).path if files[0].startswith("file:") else files[0]
    filesystems = FileSystems(conf)
    try:
        if "--print" in options:
            for token in read_token_file(path).values():
                print(encoding.printable(_line(filesystems, token, verbose="--verbose" in options)))
        elif "--renew" in options or "--cancel" in options:
            _change(filesystems, path, renew="--renew" in options)
        else:
            return _fetch(filesystems, options.get("--webservice"), options.get("--renewer"), path)
    except HdfsdError as error:
        print(escape_controls(f"fetchdt: {message_of(error)}"), file=sys.stderr)
        return 1
    finally:
        filesystems.close()
    return 0


def _parse(words: Sequence[str]) -> tuple[dict[str, str], list[str]]:
    """Returns the options and the other words. An option may have one hyphen or two, and its value
    may follow an `=`. The first value of a repeated option counts."""
    plain: list[str] = []
    for word in words:
        name, equals, value = word.partition("=")
        name = f"--{name.lstrip('-')}" if name.startswith("-") else name
        plain += [name, *[value] * bool(equals)] if name in SYNTAX.options else [word]
    line = parse_line(SYNTAX, plain)
    return {name: "".join(line.all(name)[:1]) for name in line}, line.arguments


def _misuse(text: str) -> int:
    print(f"ERROR: {text}\n{USAGE}", file=sys.stderr)
    return 1


def _fetch(filesystems: FileSystems, url: str | None, renewer: str | None, path: str) -> int:
    uri = filesystems.of(re.sub("^http(s?)://", r"\1webhdfs://", url or "/")).uri
    issuer = issuer_at(filesystems, uri)
    token = None if issuer is None else issuer.fetch(renewer)
    if issuer is None or token is None:
        print(
            f"ERROR: Failed to fetch token from {uri}\nOnly an HDFS with Kerberos, or with"
            " dfs.namenode.delegation.token.always-use=true, issues tokens.",
            file=sys.stderr,
        )
        return 1
    tokens = [replace(token, service=issuer.service())]
    try:
        if kms := issuer.key_provider_uri():
            tokens.append(KmsIssuer(filesystems).fetch(kms, renewer))
    except HdfsdError as error:
        # Hadoop's fetchdt never asks the KMS, so its failure must not change the exit code.
        lacking = f"fetchdt: the file gets no token for encryption zones: {message_of(error)}"
        print(escape_controls(lacking), file=sys.stderr)
    write_token_file(path, token_file({one.service: one for one in tokens}))
    return 0


def _change(filesystems: FileSystems, path: str, *, renew: bool) -> None:
    for token in read_token_file(path).values():
        issuer = issuer_of(filesystems, token)
        if issuer is None:
            skipped = f"fetchdt: skipped a token of kind {token.kind} for {token.service}"
            print(escape_controls(skipped), file=sys.stderr)
        elif renew:
            issuer.renew(token)
        else:
            issuer.cancel(token)


def _line(filesystems: FileSystems, token: Token, *, verbose: bool) -> str:
    login = login_of(filesystems.settings.security)
    if token.kind in _HDFS_KINDS:
        identifier = encoding.parse_identifier(token.identifier)
        shown = encoding.summarize_identifier(identifier, login.user_of, token.kind)
        if verbose:
            fields = encoding.describe_identifier(identifier)
            shown = f"token for {login.user_of(identifier.owner)}: {token.kind} {fields}"
    elif token.kind == encoding.KMS_KIND:
        fields = encoding.describe_identifier(encoding.parse_identifier(token.identifier))
        shown = f"{token.kind} {fields}"
    else:
        shown = token.kind
    return f"Token ({shown}) for {token.service}"
