"""Adapter. The configuration of this process, from its command line, environment and files.

Generic options are those of Hadoop's GenericOptionsParser (`-D key=value`, `-conf FILE`, `-fs URI`)
and `--config DIR` of Hadoop's shell scripts. The default directory is $HADOOP_CONF_DIR, whose files
the variables of io.site_variables amend.
"""

from __future__ import annotations

import asyncio
import logging
import os
import re
import socket
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from errno import ENOENT
from functools import cache, partial
from ipaddress import ip_address
from pathlib import Path
from stat import S_ISDIR

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.loopback_site import loopback_defaults
from hdfsd.base.config.nameservices import WILDCARDS
from hdfsd.base.errors import ConfigError
from hdfsd.io import resolver
from hdfsd.io.default_directories import lasting_defaults
from hdfsd.io.java_addresses import LOOK_UPS_AT_ONCE
from hdfsd.io.java_properties import java_properties, system_user, with_option_files
from hdfsd.io.site_variables import site_variables, unused_variables
from hdfsd.io.small_files import read_small
from hdfsd.protocol.security.proxy_users import PREFIX, ProxyUser, proxy_users
from hdfsd.protocol.transfer.hosts import family_of, place_of

log = logging.getLogger(__name__)

SITE_FILES = ("core-site.xml", "hdfs-site.xml")
POLICY_FILE = "hadoop-policy.xml"
GATEWAY_FILE = "httpfs-site.xml"
KMS_FILE = "kms-site.xml"
MOUNT_TABLES = "fs.viewfs.mounttable."
_OPTION = re.compile(
    r"--?(?:(?P<name>D|conf|fs)(?:=(?P<value>.*))?|D(?P<pair>[^=]+=.*))", re.DOTALL
)


@dataclass(slots=True)
class GenericOptions:
    """The options that every command takes, and the remaining arguments."""

    directory: str | None = None
    files: list[str] = field(default_factory=list)
    overrides: dict[str, str] = field(default_factory=dict)
    rest: list[str] = field(default_factory=list)


def generic_options(
    arguments: Sequence[str], *, anywhere: bool = False, warn: bool = True
) -> GenericOptions:
    """Extracts the generic options from a command line.

    As in Hadoop, they must come before the first other argument, unless `anywhere` is true, and
    `-D key` without a value has no effect. Raises ConfigError if an option is the last word.
    """
    found = GenericOptions()
    words = list(arguments)
    while words:
        word = words.pop(0)
        option, value = _option(word)
        if option is None:
            found.rest.append(word)
            if not anywhere:
                found.rest += words
                break
            continue
        value = _value_of(word, words) if value is None else value
        if option == "D":
            key, equals, value = value.partition("=")
            if equals:
                found.overrides[key.strip()] = value
            elif warn:
                log.warning("-D %s has no effect: write -D key=value", key)
        elif option == "conf":
            found.files.append(value)
        elif option == "fs":
            found.overrides["fs.defaultFS"] = uris.filesystem_uri(value)
        else:
            found.directory = value
    return found


def _option(word: str) -> tuple[str | None, str | None]:
    """Returns the generic option in `word`, and its value if it is in the same word. Like Hadoop's
    parser, this accepts `-D k=v`, `-Dk=v`, `-D=k=v`, `-fs URI`, `-fs=URI`, each also with two
    hyphens."""
    if word == "--config":
        return "config", None
    match = _OPTION.fullmatch(word)
    if match is None:
        return None, None
    return match["name"] or "D", match["value"] or match["pair"]


def _value_of(option: str, words: list[str]) -> str:
    if not words:
        raise ConfigError(f"{option} needs a value")
    return words.pop(0)


def read_configuration(
    directory: str | None = None,
    *,
    files: Sequence[str] = (),
    overrides: dict[str, str] | None = None,
    last: str | None = None,
) -> Configuration:
    """Reads the site files of a directory (default $HADOOP_CONF_DIR), then `files`, then the file
    `last` of that directory, and then applies `overrides`.

    A directory that is named must exist; its site files and `files` may be missing, as with Hadoop.
    Variables such as CORE-SITE.XML_fs.defaultFS follow their file, in the default directory only.
    """
    chosen = directory or os.environ.get("HADOOP_CONF_DIR")
    texts: list[tuple[str, bytes]] = []
    if chosen is not None:
        _check_directory("--config" if directory else "HADOOP_CONF_DIR", chosen)
    for name in SITE_FILES:
        texts += _file_and_variables(directory, name)
    for name in files:
        try:
            texts.append(_content_of(Path(name)))
        except FileNotFoundError:
            log.warning("-conf %s has no effect: there is no such file", name)
    if last is not None:
        texts += _file_and_variables(directory, last)
    conf = _parsed(texts, chosen, overrides)
    conf = conf.with_defaults(loopback_defaults(conf) | lasting_defaults(conf))
    for key, entry in conf.set_keys():
        if key.lower().startswith(MOUNT_TABLES) and not key.startswith(MOUNT_TABLES):
            _warn_once(f"{key} ({entry.place}) has no effect: write {MOUNT_TABLES} in lower case")
    return conf


def _file_and_variables(directory: str | None, name: str) -> list[tuple[str, bytes]]:
    """Returns the texts for one file of a directory, or of the default directory."""
    chosen = directory or os.environ.get("HADOOP_CONF_DIR")
    texts = []
    if chosen is not None:
        with suppress(FileNotFoundError):
            texts.append(_content_of(Path(chosen, name)))
    return texts + _variables_for(chosen, name)


def _variables_for(directory: str | None, name: str) -> list[tuple[str, bytes]]:
    if directory != os.environ.get("HADOOP_CONF_DIR"):
        return []  # The directory may describe another cluster than the variables do.
    for warning in unused_variables(os.environ):
        _warn_once(warning)
    return [(one.name, one.as_xml()) for one in site_variables(os.environ) if one.file == name]


@cache
def _warn_once(message: str) -> None:
    """Logs a message once, however often this process reads its configuration."""
    log.warning("%s", message)


def has_site_files(directory: str | None) -> bool:
    """Returns whether a directory, or the default one with its variables, has any site file."""
    return any(_file_and_variables(directory, name) for name in SITE_FILES)


def resource(conf: Configuration, name: str) -> Configuration | None:
    """Reads a file of the configuration directory that is not a site file, with its variables.
    Returns None if neither exists."""
    texts = []
    with suppress(FileNotFoundError):
        texts.append(_content_of(Path(conf.directory or os.curdir, name)))
    texts += _variables_for(conf.directory, name)
    return _parsed(texts, conf.directory) if texts else None


def _parsed(
    texts: Sequence[tuple[str, bytes]],
    directory: str | None,
    overrides: dict[str, str] | None = None,
) -> Configuration:
    return Configuration.parse(
        texts,
        overrides,
        environment=with_option_files(os.environ),
        properties=java_properties(os.environ),
        find=partial(_included, directory),
        directory=directory,
    )


def _check_directory(named: str, directory: str) -> None:
    try:
        if S_ISDIR(os.stat(directory).st_mode):
            return
        cause = "not a directory"
    except OSError as error:
        cause = "no such directory" if error.errno == ENOENT else str(error.strerror)
    raise ConfigError(f"{named}={directory}: {cause}")


def _content_of(path: Path) -> tuple[str, bytes]:
    try:
        return str(path), read_small(path)
    except FileNotFoundError:
        raise
    except OSError as error:
        raise ConfigError(f"{path}: can't be read: {error.strerror}") from error


def _included(directory: str | None, href: str, name: str) -> tuple[str, bytes] | None:
    """Returns the file that `href` in the file `name` includes. As in Hadoop, it is searched for in
    the configuration directory first, then next to that file."""
    scheme = uris.parse(href).scheme
    if scheme not in ("", uris.FILE):
        raise ConfigError("only local files can be included: copy it to this machine")
    relative = uris.file_path(href) if scheme else href
    for place in filter(None, (directory, os.path.dirname(name) or ".")):
        with suppress(FileNotFoundError):
            return _content_of(Path(place, relative).resolve())
    return None


def configuration_of(
    arguments: Sequence[str], *, anywhere: bool = False, last: str | None = None
) -> tuple[Configuration, list[str]]:
    """Returns the configuration for a command line, and the remaining arguments. `last` names
    another file of the configuration directory, which is read after the site files."""
    options = generic_options(arguments, anywhere=anywhere)
    conf = read_configuration(
        options.directory, files=options.files, overrides=options.overrides, last=last
    )
    return conf, options.rest


def policy_of(arguments: Sequence[str]) -> Configuration:
    """Reads the configuration for a command line, including the file of service-level
    authorization."""
    return configuration_of(arguments, anywhere=True, last=policy_file())[0]


def policy_file() -> str:
    name = java_properties(os.environ).get("hadoop.policy.file")
    return name or os.environ.get("HADOOP_POLICYFILE") or POLICY_FILE


def impersonation_rules(conf: Configuration, prefix: str = PREFIX) -> Mapping[str, ProxyUser]:
    """Reads the rules in hadoop.proxyuser.* and resolves their host names. Raises ConfigError."""
    return proxy_users(conf, partial(listed_addresses, f"{prefix}*.hosts"), prefix)


def listed_addresses(key: str, host: str) -> set[str]:
    """Returns the addresses of a host that a key names, and logs a warning if there are none."""
    try:
        return set(resolver.addresses(host, strict=True, anew=True))
    except OSError:
        log.warning("%s: %s can't be resolved", key, host)
        return set()


async def look_up_hosts(hosts: Collection[str]) -> dict[str, set[str]]:
    """Returns the addresses of each host name that resolves. Callers refuse peers at other
    addresses, so this waits for a slow name service unless that counts as failing."""
    found: dict[str, set[str]] = {}
    turns = asyncio.Semaphore(LOOK_UPS_AT_ONCE)  # The resolver refuses a flood of new names.

    async def look_up(host: str) -> None:
        with suppress(OSError):
            async with turns:
                located = await resolver.locate(host, strict=True, grace_ms=resolver.SLOW_MS)
            found[host] = set(located.ips)

    await asyncio.gather(*map(look_up, hosts))
    return found


def current_user() -> str:
    """Returns $HADOOP_USER_NAME, else the user of the operating system (UserGroupInformation,
    simple)."""
    return os.environ.get("HADOOP_USER_NAME") or system_user()


def is_local_host(host: str) -> bool:
    """Returns whether a host name or address belongs to this machine, by trying to bind it."""
    return any(_can_bind(address) for address in sorted(addresses_of(host)))


def arrives_at(host: str, bound: str) -> bool:
    """Returns whether a connection to `host` reaches a socket of this machine that is bound to
    `bound`.

    Another process may use the same port on another address of this machine.
    """
    if bound in WILDCARDS:
        return is_local_host(host)
    return host == bound or not addresses_of(host).isdisjoint(addresses_of(bound))


def addresses_of(host: str) -> set[str]:
    """Returns the addresses of a host; none if its name is unknown."""
    try:
        return set(resolver.addresses(host, patient=False))
    except OSError:
        return set()


def _can_bind(address: str) -> bool:
    parsed = ip_address(address.partition("%")[0])
    if parsed.is_loopback or parsed.is_unspecified:
        return True
    try:
        with socket.socket(family_of(address), socket.SOCK_DGRAM) as probe:
            probe.bind(place_of(address, 0))
    except OSError:
        return False
    return True


def with_variables(conf: Configuration, keys: Mapping[str, str]) -> Configuration:
    """Overrides keys by environment variables. `keys` has the key of each variable."""
    for variable, key in keys.items():
        if variable in os.environ:
            source = f"environment variable {variable}"
            conf = conf.with_overrides({key: os.environ[variable]}, source)
    return conf
