"""Data. Hadoop's configuration files, read as org.apache.hadoop.conf.Configuration reads them.

A value comes from the first of these that sets it: overrides (`-D`), the site files (a later file
wins, unless an earlier one marks the property as `final`), the defaults in config.keys. `${name}`
in a value is replaced when the value is read: by a Java system property (`user.name`), by an
environment variable (`${env.X}`, `${env.X:-default}`), or by another key. A number
that is not positive is replaced by what `keys.tsv` declares for its key.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from operator import itemgetter
from types import MappingProxyType
from typing import Any, TypeVar

from hdfsd.base.config.keys import (
    DEFAULTS,
    DEPRECATED,
    HIDDEN,
    KEYS,
    has_credentials,
    is_secret,
    listed_name,
)
from hdfsd.base.config.numbers import TIME_TYPES, Meaning
from hdfsd.base.config.site_xml import FindIncluded, Property, no_files, properties_of
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.base.java.java_options import properties_of as java_properties_of
from hdfsd.base.java.java_options import variables_of
from hdfsd.base.units import parse_duration_ms, parse_size_bytes

SUBSTITUTION_DEPTH_MAX = 20
"""How deeply variables may be nested. Hadoop's MAX_SUBST also counts variables that stand side by
side."""
SUBSTITUTED_MAX = 1 << 18
"""The most characters that the variables of one value may stand for. Without a limit, nested
variables could grow exponentially."""
_Number = TypeVar("_Number", int, float)
_VARIABLE = re.compile(r"\$\{([^}$ ]+)\}")
_PLAIN_DEFAULTS = {
    key: text.strip()
    for key, text in DEFAULTS.items()
    if text.strip() and "${" not in text and key not in DEPRECATED
}
"""The defaults that are the same in every process."""
_OTHER_DEFAULTS = DEFAULTS.keys() - _PLAIN_DEFAULTS


class BadValue(ConfigError):
    """The error for the value of one key. `key` has the suffixes with which it is set."""

    key = ""


@dataclass(frozen=True, slots=True)
class SetProperty:
    """One property as set: its raw text, whether later files may change it, and its source."""

    value: str
    final: bool
    source: str
    line: int = 0
    """The line in the file `source`, or 0 if the source is not a file."""

    @property
    def place(self) -> str:
        """Returns the source and the line, for messages."""
        return f"{self.source}:{self.line}" if self.line else self.source


class Configuration:
    """All properties of one process. Immutable: `with_overrides` and `scoped` make new ones."""

    __slots__ = (
        "_defaults",
        "_entries",
        "_environment",
        "_properties",
        "_scopes",
        "directory",
        "passed_over",
    )

    def __init__(
        self,
        entries: Mapping[str, SetProperty],
        *,
        environment: Mapping[str, str] | None = None,
        properties: Mapping[str, str] | None = None,
        scopes: Sequence[str] = (),
        directory: str | None = None,
    ) -> None:
        self.directory = directory
        """The directory of the site files, and of other files that they name."""
        self.passed_over: Sequence[Property] = ()
        """The properties of the files that set nothing, or that their own file sets otherwise too.
        Only the result of `parse` has them."""
        self._defaults: Mapping[str, str] = {}
        self._entries = entries
        self._environment = environment or {}
        self._properties = properties or {}
        self._scopes = tuple(scopes)

    @classmethod
    def parse(
        cls,
        texts: Sequence[tuple[str, str | bytes]],
        overrides: Mapping[str, str] | None = None,
        *,
        environment: Mapping[str, str] | None = None,
        user_name: str = "hdfs",
        properties: Mapping[str, str] | None = None,
        find: FindIncluded = no_files,
        directory: str | None = None,
    ) -> Configuration:
        """Parses pairs of file name and content in loading order. `properties` are those of a Java
        process, `find` reads included files. Raises ConfigError with file, line and cause."""
        entries: dict[str, SetProperty] = {}
        finals: set[str] = set()
        read: list[Property] = []
        for name, text in texts:
            for found in properties_of(name, text, find, with_empty=True):
                read.append(found)
                key = DEPRECATED.get(found.key, found.key)
                if found.value is not None and key not in finals:
                    entries[key] = SetProperty(found.value, found.final, found.source, found.line)
                if found.final:
                    finals.add(key)
        known = {"user.name": user_name, "java.io.tmpdir": "/tmp", **(properties or {})}
        conf = cls(entries, environment=environment, properties=known, directory=directory)
        conf = conf.with_overrides(overrides or {}, "-D")
        conf.passed_over = [found for found in read if _is_passed_over(found, entries)]
        return conf

    def with_entries(self, entries: Mapping[str, SetProperty]) -> Configuration:
        """Returns a copy with the properties of a further file, except for those that are final."""
        added = {key: entry for key, entry in entries.items() if not self.is_final(key)}
        return self._copy({**self._entries, **added}, self._scopes)

    def with_overrides(self, overrides: Mapping[str, str], source: str = "set") -> Configuration:
        """Returns a copy with these values on top. They replace even `final` values
        (Configuration.set)."""
        entries = dict(self._entries)
        for key, value in overrides.items():
            entries[DEPRECATED.get(key, key)] = SetProperty(value, False, source)
        return self._copy(entries, self._scopes)

    def with_defaults(self, defaults: Mapping[str, str]) -> Configuration:
        """Returns a copy in which these values replace the defaults of `keys.tsv`. Such a default
        depends on other keys or on the machine, and its key still counts as not set."""
        copy = self._copy(self._entries, self._scopes)
        copy._defaults = {**self._defaults, **defaults}
        copy.passed_over = self.passed_over
        return copy

    def without(self, name: str) -> Configuration:
        """Returns a copy in which the key is not set."""
        entries = {key: entry for key, entry in self._entries.items() if key != name}
        return self._copy(entries, self._scopes)

    @classmethod
    def defaults(cls) -> Configuration:
        """Returns the configuration that results without any site file."""
        return cls.parse([])

    def scoped(self, nameservice: str, namenode: str) -> Configuration:
        """Returns the view of one node: `key.ns.nn` takes precedence over `key.ns`, and that over
        `key`.

        Hadoop does this for a fixed list of keys (NameNode.initializeGenericKeys), hdfsd for any.
        """
        both = [".".join(filter(None, (nameservice, namenode))), nameservice]
        return self._copy(self._entries, [scope for scope in dict.fromkeys(both) if scope])

    def _copy(self, entries: Mapping[str, SetProperty], scopes: Sequence[str]) -> Configuration:
        copy = Configuration(
            entries,
            environment=self._environment,
            properties=self._properties,
            scopes=scopes,
            directory=self.directory,
        )
        copy._defaults = self._defaults
        return copy

    def _find(self, key: str) -> tuple[str, SetProperty | None]:
        """Returns the name under which a key is set (perhaps with a suffix), and its entry."""
        key = DEPRECATED.get(key, key)
        for scope in self._scopes:
            entry = self._entries.get(f"{key}.{scope}")
            if entry is not None:
                return f"{key}.{scope}", entry
        return key, self._entries.get(key)

    def get_raw(self, key: str) -> str | None:
        """Returns the text before substitution."""
        name, entry = self._find(key)
        if entry is not None:
            return entry.value
        return self._defaults.get(name) or DEFAULTS.get(name)

    def place(self, key: str) -> str:
        """Returns where the value is written, for messages: a file and line, `-D`, or `default`."""
        entry = self._find(key)[1]
        return entry.place if entry is not None else "default"

    def source(self, key: str) -> str:
        """Returns where the value comes from: a file name, `-D`, or `default`."""
        entry = self._find(key)[1]
        return entry.source if entry is not None else "default"

    def is_final(self, key: str) -> bool:
        """Returns whether the file that set the key forbids later files to change it."""
        entry = self._find(key)[1]
        return entry is not None and entry.final

    def get(self, key: str, default: str | None = None) -> str | None:
        """Returns the trimmed value after substitution, or `default` if it is unset or empty."""
        text = self.get_untrimmed(key)
        return default if text is None else text.strip() or default

    def get_untrimmed(self, key: str) -> str | None:
        """Returns the value after substitution, for lists in which a leading space has a
        meaning."""
        raw = self.get_raw(key)
        return None if raw is None else self._substitute(key, raw)

    def value(self, key: str) -> Any:
        """Returns the value of a supported key, converted to its type in KEYS. Raises
        ConfigError."""
        return _READERS[KEYS[key].type](self, key)

    def java_property(self, name: str) -> str | None:
        """Returns a system property that this process would have in Java."""
        return self._properties.get(name)

    def java_options(self, daemon: str) -> dict[str, str]:
        """Returns the properties that the environment gives a daemon such as `zkfc`."""
        return java_properties_of(self._environment, variables_of(daemon))

    def with_environment(self, variables: Mapping[str, str]) -> Configuration:
        """Returns a copy whose environment has these variables too."""
        copy = self._copy(self._entries, self._scopes)
        copy._environment = {**self._environment, **variables}
        copy.passed_over = self.passed_over
        return copy

    def require(self, key: str, remedy: str) -> str:
        """Returns the value of a key that must be set. Raises ConfigError with the remedy."""
        value = self.get(key)
        if value is None:
            raise ConfigError(f"{key} is not set: {remedy}")
        return value

    def set_keys(self) -> Iterator[tuple[str, SetProperty]]:
        """Yields the keys that files or options set, in sorted order."""
        yield from sorted(self._entries.items(), key=itemgetter(0))

    def get_path(self, key: str) -> str | None:
        """Returns the value of a key that names a file or directory. Raises ConfigError if it still
        contains a `${…}`, which would otherwise become part of the path."""
        text = self.get(key)
        return None if text is None else self._without_variables(key, text)

    def get_paths(self, key: str) -> tuple[str, ...]:
        """Returns the items of a list of files or directories, each checked as in `get_path`."""
        return tuple(self._without_variables(key, part) for part in self.get_list(key))

    def _without_variables(self, key: str, text: str) -> str:
        _, dollar, rest = text.partition("${")
        if not dollar:
            return text
        variable = "${" + rest.partition("}")[0] + "}"
        raise self._bad(key, text, f"the path itself: {variable} has no value")

    def set_values(self) -> Iterator[tuple[str, str]]:
        """Yields every key that is set or has a default, with its value, in sorted order."""
        plain = {k.removesuffix(f".{scope}") for k in self._entries for scope in self._scopes}
        values: dict[str, str] = dict(_PLAIN_DEFAULTS)
        for key in {*_OTHER_DEFAULTS, *self._defaults, *self._entries, *(plain & DEFAULTS.keys())}:
            value = self.get(key)
            if value is None:
                values.pop(key, None)
            else:
                values[key] = value
        yield from sorted(values.items())

    def _substitute(self, key: str, text: str) -> str:
        original, substituted = text, 0
        # For each inserted value that is still being expanded: how many characters follow it.
        tails: list[int] = []
        while match := _VARIABLE.search(text):
            value = self._variable(match[1])
            if value is None:
                return text  # Unknown: Hadoop leaves the expression as it stands.
            if match[0] in value:
                return original  # It refers to itself: likewise.
            while tails and len(text) - match.start() <= tails[-1]:
                tails.pop()
            tails.append(len(text) - match.end())
            substituted += len(value)
            if len(tails) > SUBSTITUTION_DEPTH_MAX:
                raise ConfigError(
                    f"{key}={self._quoted(key, original)}: more than {SUBSTITUTION_DEPTH_MAX}"
                    " substitutions inside each other; look for keys whose values refer to each"
                    " other"
                )
            if substituted > SUBSTITUTED_MAX:
                raise ConfigError(
                    f"{key}: its variables stand for more than {SUBSTITUTED_MAX} characters"
                )
            text = text[: match.start()] + value + text[match.end() :]
        return text

    def _variable(self, name: str) -> str | None:
        if name.startswith("env.") and name != "env.":
            value = self._environment_variable(name[4:])
        else:
            value = self._properties.get(name)
        return value if value is not None else self.get_raw(name)

    def _environment_variable(self, expression: str) -> str | None:
        # `X:-d` falls back when X is unset or empty, `X-d` only when it is unset (as in a shell).
        for index, character in enumerate(expression):
            if character == ":" and expression[index + 1 : index + 2] == "-":
                return self._environment.get(expression[:index]) or expression[index + 2 :]
            if character == "-":
                value = self._environment.get(expression[:index])
                return expression[index + 1 :] if value is None else value
        return self._environment.get(expression)

    def get_int(self, key: str, default: int | None = None) -> int:
        """Reads a decimal or `0x` number. Raises ConfigError, also if there is no value."""
        return self._number(key, default, _parse_int, "a whole number", "such as 10")

    def get_float(self, key: str, default: float | None = None) -> float:
        """Reads a number, ignoring Java's suffixes `f` and `d`."""
        return float(self._number(key, default, _parse_float, "a number", "such as 0.5"))

    def get_bool(self, key: str, default: bool | None = None) -> bool:
        """Reads `true` or `false` in any letter case."""
        text = self.get(key)
        if text is None:
            return self._default(key, default, "true or false")
        if text.lower() not in ("true", "false"):
            raise self._bad(key, text, "true or false")
        return text.lower() == "true"

    def get_duration_ms(self, key: str, unit: str = "ms", default: int | None = None) -> int:
        """Reads a duration in milliseconds. `unit` (ns us ms s m h d) applies to a number without a
        suffix."""
        parse = partial(parse_duration_ms, default_unit=unit)
        example = f"such as 60s (a bare number is {unit})"
        return self._number(key, default, parse, "a duration", example)

    def get_size(self, key: str, default: int | None = None) -> int:
        """Reads a size in bytes, which may have a binary suffix."""
        return self._number(key, default, parse_size_bytes, "a size", "such as 4096, 64k or 128m")

    def _number(
        self,
        key: str,
        default: _Number | None,
        parse: Callable[[str], _Number],
        wanted: str,
        example: str,
    ) -> _Number:
        """Reads a number, and gives zero and negative values the meaning that their key has."""
        text = self.get(key)
        if text is None:
            return self._default(key, default, wanted)
        try:
            value = parse(text)
        except ValueError:
            raise self._bad(key, text, f"{wanted} {example}") from None
        if not value <= 0 or (name := listed_name(key)) is None:
            return value
        row = KEYS[name]
        meaning = row.negative if value else row.zero
        if meaning is None or meaning in (Meaning.SPECIAL, Meaning.OUTSIDE):
            return value
        if meaning is Meaning.DEFAULT:
            return parse(row.default) if row.default else self._default(key, default, wanted)
        if meaning is not Meaning.REFUSED:
            return meaning.number(row.type)
        if row.zero not in (Meaning.REFUSED, Meaning.ONE):
            raise self._bad(key, text, "at least 0")
        least = "at least 1 ms" if row.type in TIME_TYPES else "at least 1"
        raise self._bad(key, text, "a number above 0" if row.type == "float" else least)

    def get_list(self, key: str) -> tuple[str, ...]:
        """Returns the items between commas or line breaks: trimmed, without duplicates and empty
        ones (getTrimmedStringCollection)."""
        parts = (part.strip() for part in re.split("[,\\n]", self.get(key) or ""))
        return tuple(dict.fromkeys(part for part in parts if part))

    def get_address(self, key: str, default_port: int | None = None) -> Address | None:
        """Reads `host:port`, or returns None if the key is not set."""
        text = self.get(key)
        if text is None:
            return None
        try:
            return Address.parse(text, default_port)
        except ValueError as error:
            raise self._bad(key, text, "HOST:PORT") from error

    def bad_value(self, key: str, remedy: str) -> ConfigError:
        """Returns the error to raise for a value that can be parsed but not used."""
        return self._bad(key, self.get(key) or "", remedy)

    def _bad(self, key: str, text: str, wanted: str) -> ConfigError:
        name = self._find(key)[0]
        error = BadValue(f"{name}={self._quoted(key, text)} ({self.place(key)}): write {wanted}")
        error.key = name
        return error

    def _quoted(self, key: str, text: str) -> str:
        is_hidden = has_credentials(text) or any(map(is_secret, self.parts_of(key)))
        return HIDDEN if is_hidden else repr(text)

    def parts_of(self, key: str) -> set[str]:
        """Returns the key and the names of all variables from which its value is made."""
        found, pending = {key}, [key]
        while pending:
            names = set(_VARIABLE.findall(self.get_raw(pending.pop()) or "")) - found
            found |= names
            pending += names
        return found

    def _default[Value](self, key: str, default: Value | None, wanted: str) -> Value:
        if default is not None:
            return default
        if self._find(key)[1] is not None:
            raise self._bad(key, "", wanted)
        raise ConfigError(f"{key} is not set: write {wanted}")


def _parse_int(text: str) -> int:
    return int(text, 16) if text.lower().startswith("0x") else int(text)


def _parse_float(text: str) -> float:
    return float(text.rstrip("fFdD"))


def _is_passed_over(found: Property, entries: Mapping[str, SetProperty]) -> bool:
    entry = entries.get(DEPRECATED.get(found.key, found.key))
    if entry is None or found.value is None:
        return entry is None
    return entry.source == found.source and entry.value != found.value


def _address(conf: Configuration, key: str) -> Address:
    """Reads an address. A value without a port gets the port of the key's default."""
    default = Address.parse(DEFAULTS[key])
    return conf.get_address(key, default.port) or default


_READERS: Mapping[str, Callable[[Configuration, str], Any]] = MappingProxyType(
    {
        "int": Configuration.get_int,
        "float": Configuration.get_float,
        "bool": Configuration.get_bool,
        "size": Configuration.get_size,
        "ms": Configuration.get_duration_ms,
        "s": lambda conf, key: conf.get_duration_ms(key, "s"),
        "m": lambda conf, key: conf.get_duration_ms(key, "m"),
        "address": _address,
        "path": lambda conf, key: conf.get_path(key) or DEFAULTS.get(key),
        "paths": Configuration.get_paths,
        "list": Configuration.get_list,
        "text": lambda conf, key: conf.get(key, DEFAULTS.get(key)),
    }
)
"""The function that reads a value, for each type of config.keys.TYPES."""
