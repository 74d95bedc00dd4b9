"""Core. The parameters of WebHDFS: types, defaults, ranges and errors.

Names, order and messages are those of Hadoop's hdfs.web.resources and NamenodeWebHdfsMethods. A
request is refused for each wrong parameter that its HTTP method has, whether its operation uses it
or not.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from hdfsd.base.errors import IllegalArgument
from hdfsd.base.java.formats import python_regex
from hdfsd.daemons.web.webhdfs.query import Given

INT_BITS, LONG_BITS, SHORT_BITS = 32, 64, 16
LONG_MAX = (1 << 63) - 1
MODE_MAX = 0o1777
KINDS = {SHORT_BITS: "short integer", INT_BITS: "integer", LONG_BITS: "long integer"}
USER_PATTERN = "^[A-Za-z_][A-Za-z0-9._-]*[$]?$"
_ACL_ENTRY = "(default:)?(user|group|mask|other):[[A-Za-z_][A-Za-z0-9._-]]*:([rwx-]{3})?"
ACL_PATTERN = f"^{_ACL_ENTRY}(,{_ACL_ENTRY})*$"

Values = Mapping[str, Any]
"""The parsed parameters by name. A value is None if it is not given and has no default."""


@dataclass(frozen=True, slots=True)
class Parameter:
    parse: Callable[[str, str], Any]
    """The function that parses a value, given the name and the text. It raises ValueError with
    Hadoop's message."""
    default: Any = None


class Domain:
    """A regular expression in Java's syntax that a parameter's value must match."""

    def __init__(self, pattern: str) -> None:
        """Compiles the pattern. Raises re.error."""
        self.pattern = pattern
        self._compiled = re.compile(python_regex(pattern))

    def check(self, name: str, text: str) -> str:
        if self._compiled.fullmatch(text) is None:
            raise ValueError(
                f'Invalid value: "{text}" does not belong to the domain {self.pattern}'
            )
        return text


def _text(name: str, text: str) -> str:
    return text


def _integer(name: str, text: str, *, bits: int, least: int | None, radix: int = 10) -> int:
    digits = "[0-7]+" if radix == 8 else "[0-9]+"
    value = int(text, radix) if re.fullmatch(f"[+-]?{digits}", text) else 1 << bits
    if not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise ValueError(f'Failed to parse "{text}" as a radix-{radix} {KINDS[bits]}.')
    if least is not None and value < least:
        raise ValueError(f"Invalid parameter range: {name} = {_shown(value, radix)} < {least}")
    return value


def _shown(value: int, radix: int) -> str:
    return format(value, "o" if radix == 8 else "d")


def _mode(name: str, text: str) -> int:
    value = _integer(name, text, bits=SHORT_BITS, least=0, radix=8)
    if value > MODE_MAX:
        raise ValueError(f"Invalid parameter range: {name} = {value:o} > {MODE_MAX:o}")
    return value


def _boolean(name: str, text: str) -> bool:
    if text.lower() not in ("true", "false"):
        raise ValueError(f'Failed to parse "{text}" to Boolean.')
    return text.lower() == "true"


def _one_of(name: str, text: str, *, kind: str, names: Collection[str]) -> str:
    if text.upper() not in names:
        raise ValueError(f"No enum constant org.apache.hadoop.fs.{kind}.{text.upper()}")
    return text.upper()


def _some_of(name: str, text: str, *, kind: str, names: Collection[str]) -> frozenset[str]:
    parts = text.split(",")
    return frozenset(_one_of(name, part.strip(), kind=kind, names=names) for part in parts)


def _absolute(name: str, text: str) -> str:
    if not text.startswith("/"):
        raise ValueError(f'Invalid parameter value: {name} = "{text}" is not an absolute path.')
    return re.sub("//+", "/", text).rstrip("/") or "/"


_FLAGS = """CREATE OVERWRITE APPEND SYNC_BLOCK LAZY_PERSIST NEW_BLOCK NO_LOCAL_WRITE
    SHOULD_REPLICATE IGNORE_CLIENT_LOCALITY NO_LOCAL_RACK"""
CREATE_FLAGS = frozenset(_FLAGS.split())
_LONG = partial(_integer, bits=LONG_BITS)
_QUOTA = Parameter(partial(_LONG, least=-1), LONG_MAX)
_TIME = Parameter(partial(_LONG, least=-1), -1)
_TEXTS = """delegation user.name doas owner group token aclspec xattr.name xattr.value snapshotname
    oldsnapshotname excludedatanodes storagepolicy ecpolicy storagetype sources startafter"""
_WORDS = "renewer kind service"
_SWITCHES = ("overwrite", "noredirect", "recursive", "allusers")
PARAMETERS: Mapping[str, Parameter] = {
    **dict.fromkeys(_TEXTS.split(), Parameter(_text)),
    **dict.fromkeys(_WORDS.split(), Parameter(_text)),
    **dict.fromkeys(("permission", "unmaskedpermission"), Parameter(_mode)),
    **dict.fromkeys(_SWITCHES, Parameter(_boolean, False)),
    **dict.fromkeys(("modificationtime", "accesstime"), _TIME),
    **dict.fromkeys(("namespacequota", "storagespacequota"), _QUOTA),
    "createparent": Parameter(_boolean, True),
    "destination": Parameter(_absolute),
    "buffersize": Parameter(partial(_integer, bits=INT_BITS, least=1)),
    "replication": Parameter(partial(_integer, bits=SHORT_BITS, least=1)),
    "blocksize": Parameter(partial(_LONG, least=1)),
    "offset": Parameter(partial(_LONG, least=0), 0),
    "length": Parameter(partial(_LONG, least=0)),
    "newlength": Parameter(partial(_LONG, least=0)),
    "snapshotdiffstartpath": Parameter(_text, ""),
    "snapshotdiffindex": Parameter(partial(_integer, bits=INT_BITS, least=None), -1),
    "fsaction": Parameter(Domain("[r-][w-][x-]").check),
    "encoding": Parameter(
        partial(_one_of, kind="XAttrCodec", names=("TEXT", "HEX", "BASE64")),
    ),
    "renameoptions": Parameter(
        partial(_some_of, kind="Options.Rename", names=("NONE", "OVERWRITE", "TO_TRASH")),
        frozenset(),
    ),
    "flag": Parameter(
        partial(_some_of, kind="XAttrSetFlag", names=("CREATE", "REPLACE")), frozenset()
    ),
    "createflag": Parameter(partial(_some_of, kind="CreateFlag", names=CREATE_FLAGS), frozenset()),
}
_ANY_WORD = frozenset(f"{_TEXTS} snapshotdiffstartpath destination".split())
"""The parameters that take the word null literally. For all others it means no value, like an empty
text."""
_OF_ALL = "delegation user.name doas"
DECLARED: Mapping[str, tuple[str, ...]] = {
    verb: tuple(f"{_OF_ALL} {names}".split())
    for verb, names in {
        "PUT": """destination owner group permission unmaskedpermission overwrite buffersize
            replication blocksize modificationtime accesstime renameoptions createparent token
            aclspec xattr.name xattr.value flag snapshotname oldsnapshotname excludedatanodes
            createflag noredirect storagepolicy ecpolicy namespacequota storagespacequota
            storagetype""",
        "POST": "sources buffersize excludedatanodes newlength noredirect",
        "GET": """offset length renewer buffersize xattr.name encoding excludedatanodes fsaction
            snapshotname oldsnapshotname snapshotdiffstartpath snapshotdiffindex kind service
            noredirect startafter allusers""",
        "DELETE": "recursive snapshotname",
    }.items()
}
"""The parameters of each HTTP method, in the order in which Hadoop checks them."""
_DEFAULTS = {
    verb: {name: PARAMETERS[name].default for name in names} for verb, names in DECLARED.items()
}


class ParameterRules:
    """The parser of parameters. Administrators can choose the patterns of `user.name` and
    `aclspec`."""

    def __init__(self, user: str = USER_PATTERN, acl: str = ACL_PATTERN) -> None:
        """Compiles the two patterns. Raises re.error."""
        domains = {"user.name": Domain(user), "aclspec": Domain(acl)}
        self._parsers = {name: parameter.parse for name, parameter in PARAMETERS.items()} | {
            name: domain.check for name, domain in domains.items()
        }

    def user(self, given: Given) -> str:
        """Returns the value of `user.name`, or an empty text. Raises IllegalArgument."""
        text = given["user.name"][0] if "user.name" in given else ""
        return str(self._parsed("user.name", text)) if text else ""

    def values(self, verb: str, given: Given) -> Values:
        """Parses every parameter of this HTTP method. Raises IllegalArgument for the first that is
        wrong."""
        values = _DEFAULTS[verb].copy()
        for name in DECLARED[verb]:
            text = given[name][0] if name in given else ""
            if text and (text != "null" or name in _ANY_WORD):
                values[name] = self._parsed(name, text)
        return values

    def _parsed(self, name: str, text: str) -> Any:
        try:
            return self._parsers[name](name, text)
        except ValueError as error:
            raise invalid(name, str(error)) from None


def invalid(name: str, reason: str) -> IllegalArgument:
    """Returns the error for a wrong parameter."""
    return IllegalArgument(f'Invalid value for webhdfs parameter "{name}": {reason}')
