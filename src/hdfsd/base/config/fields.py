"""Data. How settings classes are declared, and readers for values that several daemons share.

Each reader raises ConfigError with the key, its value and what to write instead, or NotBuilt for a
value that asks for something hdfsd does not have.
"""

from __future__ import annotations

import re
from dataclasses import MISSING, field, fields, replace
from typing import Any

from hdfsd.base import paths, uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import DEFAULTS
from hdfsd.base.config.numbers import DAY_MS as DAY_MS
from hdfsd.base.errors import NotBuilt
from hdfsd.base.ids import Address

AUTHENTICATION_KEY = "hadoop.security.authentication"
ACCEPTED_KEY = "hdfsd.unprotected.accepted"
"""The key that lists the missing protections that the user agrees to do without."""

_NO_SITE_FILES = Configuration.defaults()


def setting(
    key: str,
    *,
    least: int | None = None,
    most: int | None = None,
    optional: bool = False,
    unset: object = MISSING,
) -> Any:
    """Declares a field of a settings class that has the value of a key; `keyed_values` reads it.

    `keys.tsv` gives the key's type, the field's default, and the meaning of zero and negative
    values. `least` and `most` are further limits. An `optional` key may be set to an empty text,
    which also gives the default. `unset` is for the few fields that ignore Hadoop's default unless
    the user sets the key (`is_set`).
    """
    default = unset
    if unset is MISSING and key in DEFAULTS and "${" not in DEFAULTS[key]:
        default = default_of(key)
    metadata = {"key": key, "least": least, "most": most, "unset": default if optional else unset}
    return field(default=default, metadata=metadata)


def default_of(key: str) -> Any:
    """Returns the default that `keys.tsv` has for a key, converted to the key's type."""
    return _NO_SITE_FILES.value(key)


def number_of(settings: Any, name: str) -> int:
    """Returns a numeric field of a settings object, and converts zero and negative values as
    `keys.tsv` declares. A program may have built the object directly, so that no configuration has
    converted them. None stands for the key's default."""
    (key,) = (item.metadata["key"] for item in fields(settings) if item.name == name)
    number: int | None = getattr(settings, name)
    if number is not None and number > 0:
        return number
    site = _NO_SITE_FILES.with_overrides({} if number is None else {key: str(number)})
    return int(site.value(key))


def keyed_values(settings: type, conf: Configuration) -> dict[str, Any]:
    """Returns the values of all fields that are declared with `setting`."""
    declared = {item.name: item.metadata for item in fields(settings) if item.metadata}
    return {name: _value(conf, **metadata) for name, metadata in declared.items()}


def is_set(conf: Configuration, key: str) -> bool:
    """Returns whether the user has given the key a value, and has not agreed to do without it."""
    return conf.source(key) != "default" and bool(conf.get(key)) and not is_accepted(conf, key)


def _value(
    conf: Configuration, key: str, least: int | None, most: int | None, unset: object
) -> Any:
    if unset is not MISSING and not is_set(conf, key):
        return unset
    value = conf.value(key)
    if least is not None and value < least:
        raise conf.bad_value(key, f"at least {least}")
    if most is not None and value > most:
        raise conf.bad_value(key, f"at most {most}")
    return value


def tails_in_progress(conf: Configuration) -> bool:
    """Returns whether edits in progress are tailed. They are unless the user's files turn it off,
    regardless of Hadoop's default (D6)."""
    key = "dfs.ha.tail-edits.in-progress"
    return conf.source(key) == "default" or conf.get_bool(key)


def directory_of(text: str, *, escaped: bool = True) -> str:
    """Returns the plain path of `/d` or `file:///d`. A relative path stays as it is. Raises
    NotBuilt.

    `escaped`: whether Hadoop reads the setting as a URI, where `%20` is a space.
    """
    location = uris.parse(text)
    if not location.scheme:
        return text
    if location.scheme != uris.FILE:
        raise NotBuilt(
            f"{text!r}: directories of scheme {location.scheme!r} are not implemented: use a path"
        )
    return uris.file_path(text) if escaped else location.path


def directories(conf: Configuration, key: str) -> tuple[str, ...]:
    """Returns the paths in a comma-separated list of directories or file URIs, without
    duplicates."""
    return tuple(dict.fromkeys(directory_of(part) for part in conf.get_paths(key)))


def required_directories(conf: Configuration, key: str) -> tuple[str, ...]:
    found = directories(conf, key)
    if not found:
        raise conf.bad_value(key, "at least one directory")
    return found


def protected_directories(conf: Configuration) -> tuple[str, ...]:
    """Reads fs.protected.directories, sorted. Raises ConfigError for entries that would protect
    nothing, which Hadoop only logs."""
    key = "fs.protected.directories"
    found = set()
    for text in conf.get_paths(key):
        path = "/" + "/".join(part for part in text.split("/") if part)
        if not text.startswith("/") or paths.is_reserved(path):
            raise conf.bad_value(key, "absolute paths such as /data, without a scheme")
        found.add(path)
    return tuple(sorted(found))


def own_timeout_ms(conf: Configuration, key: str) -> int:
    """Reads a time-out of clients for hdfsd's own daemons and commands. A site can shorten it for
    Hadoop's client alone, which has no other way to notice a lost machine."""
    timeout_ms = conf.get_duration_ms(key)
    if timeout_ms and conf.get_bool("hdfsd.short-timeouts.ignored"):
        return max(timeout_ms, Configuration.defaults().get_duration_ms(key))
    return timeout_ms


def rpc_timeout_ms(conf: Configuration) -> int:
    return own_timeout_ms(conf, "ipc.client.rpc-timeout.ms") or DAY_MS


def checksum_type(conf: Configuration) -> str:
    key = "dfs.checksum.type"
    kind = str(conf.value(key))
    if kind not in ("CRC32C", "CRC32", "NULL"):
        raise conf.bad_value(key, "CRC32C, CRC32 or NULL")
    return kind


def fencing_methods(conf: Configuration) -> tuple[str, ...]:
    """Reads the lines of dfs.ha.fencing.methods, without blank lines and comments (NodeFencer)."""
    lines = (conf.get("dfs.ha.fencing.methods") or "").splitlines()
    return tuple(line.strip() for line in lines if line.strip() and line.strip()[0] != "#")


def umask_of(conf: Configuration) -> int:
    """Reads fs.permissions.umask-mode. Its symbolic form names the permissions that remain."""
    key = "fs.permissions.umask-mode"
    text = conf.get(key) or "022"
    if re.fullmatch(r"\+?0*[0-7]{1,4}", text):
        return int(text, 8) & 0o777
    remaining = _symbolic_mode(text)
    if remaining is None:
        raise conf.bad_value(key, "an octal umask such as 027, or one such as u=rwx,g=rx,o=")
    return ~remaining & 0o777


def directory_mode(conf: Configuration, key: str) -> int:
    text = conf.get(key) or "700"
    mode = int(text, 8) if re.fullmatch(r"[0-7]{3,4}", text) else _symbolic_mode(text)
    if mode is None:
        raise conf.bad_value(key, "an octal mode such as 700, or one such as u=rwx,g=,o=")
    return mode


def _symbolic_mode(text: str) -> int | None:
    """Returns the bits of `u=rwx,g=rx,o=`, or None for another form.

    As in Hadoop's PermissionParser, each clause starts from no permissions, so `-` grants nothing,
    and only the last clause for a class counts.
    """
    digits = dict.fromkeys("ugo", 0)
    clauses = [clause.strip() for clause in text.split(",") if clause.strip()]
    for clause in clauses:
        match = re.fullmatch(r"([ugoa]*)([+=-]+)([rwx]*)", clause)
        if match is None:
            return None
        granted = "" if match[2].endswith("-") else match[3]
        digit = sum(4 >> index for index, letter in enumerate("rwx") if letter in granted)
        digits |= dict.fromkeys(match[1].replace("a", "") or "ugo", digit)
    return digits["u"] << 6 | digits["g"] << 3 | digits["o"] if clauses else None


def bind_address(conf: Configuration, host_key: str, address: Address) -> Address:
    """Returns the address with the host that the key names, if it is set."""
    host = conf.get(host_key)
    return address if host is None else replace(address, host=host)


def graceful_fence_connect_ms(conf: Configuration) -> int:
    """Reads the time limit for connecting to a NameNode that must become standby. Raises
    ConfigError."""
    return conf.get_duration_ms("hdfsd.ha.graceful-fence.connect.timeout.ms")


def is_accepted(conf: Configuration, key: str) -> bool:
    """Returns whether the user accepts to run hdfsd without the protection that this key asks
    for."""
    return key in conf.get_list(ACCEPTED_KEY)


def unprotected(
    conf: Configuration, name: str, consequence: str, why: str = "is not implemented"
) -> str:
    """Returns the error for a daemon that lacks a protection which this key asks for."""
    return (
        f"{name}={conf.get(name)} ({conf.place(name)}) {why}: {consequence}."
        f" Remove it, or run without this protection: {ACCEPTED_KEY}={name}"
    )


def uses_kerberos(conf: Configuration) -> bool:
    """Returns whether the configuration asks for secure mode. Raises ConfigError."""
    kind = (conf.get(AUTHENTICATION_KEY) or "simple").lower()
    if kind == "simple" or is_accepted(conf, AUTHENTICATION_KEY):
        return False
    if kind != "kerberos":
        raise conf.bad_value(AUTHENTICATION_KEY, "simple or kerberos")
    return True
