"""Adapter. `hdfsd credential`: manages the passwords in a credential store, with the output of
`hadoop credential` (CredentialShell)."""

from __future__ import annotations

import getpass
import hmac
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.command_syntax import HELP, Argument, Option, Syntax
from hdfsd.base.errors import ConfigError, UsageError
from hdfsd.io.prompt import confirm
from hdfsd.io.security.credential_store import CredentialStore
from hdfsd.io.security.credentials import PASSWORD_FILE_KEY, PASSWORD_VARIABLE, PROVIDERS_KEY
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.generic_usage import GENERIC

ALIAS = Argument("<alias>")
VALUE = Option(
    "-value",
    Argument("<alias-value>"),
    alias="-v",
    spelling="-value",
    description="the password (default: from the terminal, or a line of standard input)",
)
SHARED = (
    Option(
        "-provider",
        Argument("<provider-path>"),
        description=f"the store, such as localjceks://file/PATH (default: {PROVIDERS_KEY})",
    ),
    Option("-strict", description="fails if the store has no password of its own"),
    Option("-help"),
)
SYNTAX = Syntax(
    commands={
        "create": Syntax(
            ALIAS, VALUE, *SHARED, description="Stores a password, usually under its key's name."
        ),
        "delete": Syntax(
            ALIAS,
            Option("-f", alias="-force", spelling="-f", description="does not ask first"),
            *SHARED,
            description="Removes a password.",
        ),
        "list": Syntax(*SHARED, description="Lists the names of the passwords."),
        "check": Syntax(
            ALIAS, VALUE, *SHARED, description="Compares a password with the stored one."
        ),
    },
    generic=GENERIC.values(),
)
Options = Mapping[str, str]


def usage(command: str | None = None) -> str:
    """Returns the help of one subcommand, or else of all."""
    return SYNTAX.help_of("credential", command)


def main(arguments: Sequence[str]) -> int:
    """Returns 0 or 1. Raises ConfigError."""
    conf, words = configuration_of(arguments)
    command = next((word for word in words if word in SYNTAX.commands), None)
    if command is None:
        is_asked = any(word in HELP for word in words)
        print(usage(), file=sys.stdout if is_asked else sys.stderr)
        return int(not is_asked)
    alias, options = _parsed(command, words)
    if "-help" in options:
        print(usage(command))
        return 0
    providers = options.get("-provider") or conf.get(PROVIDERS_KEY)
    if not providers:
        raise ConfigError(f"no store is named: write -provider, or set {PROVIDERS_KEY}")
    store = CredentialStore(providers.split(",")[0].strip(), conf)
    if store.has_default_password:
        advice = f"set {PASSWORD_VARIABLE}, or name a file with one in {PASSWORD_FILE_KEY}"
        if "-strict" in options:
            raise ConfigError(f"the store has no password of its own: {advice}")
        if command == "create":
            print(f"WARNING: only its file mode protects the store: {advice}", file=sys.stderr)
    return _COMMANDS[command](store, alias, options)


def _parsed(command: str, words: list[str]) -> tuple[str, Options]:
    """Returns the alias and the options, which may also precede the subcommand. No message repeats
    a word, because it may be a password. Raises UsageError."""
    syntax, messages = SYNTAX.commands[command], Messages(missing_value="{option} needs a value")
    options = parse_line(syntax, words, messages, key=lambda w: "-help" if w in HELP else w)
    others = options.arguments
    is_valid = others[:1] == [command] and len(others) == 1 + syntax.least
    if "-help" not in options and (not is_valid or others[-1][:1] in ("", "-")):
        raise UsageError(f"write {syntax.after(command)}")
    return "".join(others[1:]), options


def _piped_password() -> str:
    """Reads the first line of standard input, without a byte order mark."""
    with suppress(UnicodeError):
        line = sys.stdin.readline()
        # Text in UTF-16 has zero bytes, and `encode` refuses bytes that were not decoded.
        if b"\0" not in line.encode():
            return line.removeprefix("\ufeff").rstrip("\r\n")
    raise ConfigError("the password on standard input is not UTF-8: save its file as UTF-8")


def _password(options: Options, *, twice: bool) -> str:
    if "-value" in options:
        return options["-value"]
    if not sys.stdin.isatty():
        return _piped_password()
    try:
        while True:
            password = getpass.getpass("Enter alias password: ")
            if not twice or password == getpass.getpass("Enter alias password again: "):
                return password
            print("Passwords don't match. Try again.", file=sys.stderr)
    except EOFError:
        raise ConfigError("no password was entered") from None


def _create(store: CredentialStore, alias: str, options: Options) -> int:
    try:
        store.create(alias, _password(options, twice=True))
    except ConfigError:
        print(f"Credential {alias} has NOT been created.")
        raise
    print(f"{alias} has been successfully created.\nProvider {store.uri} was updated.")
    return 0


def _delete(store: CredentialStore, alias: str, options: Options) -> int:
    if "-f" not in options and not confirm(
        f"You are about to DELETE the credential {alias} from CredentialProvider {store.uri}."
        " Continue? "
    ):
        print("Nothing has been deleted.")
        return 1
    print(f"Deleting credential: {alias} from CredentialProvider: {store.uri}")
    try:
        store.delete(alias)
    except ConfigError:
        print(f"Credential {alias} has NOT been deleted.")
        raise
    print(f"Credential {alias} has been successfully deleted.\nProvider {store.uri} was updated.")
    return 0


def _list(store: CredentialStore, alias: str, options: Options) -> int:
    aliases = store.aliases()
    print(f"Listing aliases for CredentialProvider: {store.uri}", *aliases, sep="\n")
    return 0


def _check(store: CredentialStore, alias: str, options: Options) -> int:
    print(f"Checking aliases for CredentialProvider: {store.uri}")
    given, stored = _password(options, twice=False), store.password(alias)
    matches = stored is not None and hmac.compare_digest(
        stored.encode(), given.encode("utf-8", "surrogateescape")
    )
    print(f"Password match {'success' if matches else 'failed'} for {alias}.")
    return 0 if matches else 1


_COMMANDS: Mapping[str, Callable[[CredentialStore, str, Options], int]] = {
    "create": _create,
    "delete": _delete,
    "list": _list,
    "check": _check,
}
