"""Types, defaults and ranges of WebHDFS parameters, with Hadoop's messages."""

from __future__ import annotations

import re

import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.daemons.web.webhdfs.parameters import (
    ACL_PATTERN,
    DECLARED,
    LONG_MAX,
    PARAMETERS,
    Domain,
    ParameterRules,
)

RULES = ParameterRules()
ACL = "user:1.b:r--,default:group::rwx,mask::"
OUTSIDE = "does not belong to the domain"
TOO_LONG = str(LONG_MAX + 1)


def value(verb: str, name: str, text: str) -> object:
    return RULES.values(verb, {name: [text]})[name]


@pytest.mark.parametrize(
    ("verb", "name", "text", "parsed"),
    [
        ("PUT", "permission", "1777", 0o1777),
        ("PUT", "permission", "", None),
        ("PUT", "permission", "null", None),
        ("PUT", "owner", "null", "null"),
        ("PUT", "owner", "", None),
        ("PUT", "overwrite", "TRUE", True),
        ("PUT", "createparent", "", True),
        ("PUT", "modificationtime", "-1", -1),
        ("PUT", "namespacequota", "", LONG_MAX),
        ("PUT", "destination", "//a//b/", "/a/b"),
        ("PUT", "destination", "/", "/"),
        ("PUT", "renameoptions", "overwrite, to_trash", {"OVERWRITE", "TO_TRASH"}),
        ("PUT", "flag", "", frozenset()),
        (
            "PUT",
            "aclspec",
            "user:1.b:r--,default:group::rwx,mask::",
            "user:1.b:r--,default:group::rwx,mask::",
        ),
        ("GET", "offset", "+5", 5),
        ("GET", "offset", "", 0),
        ("GET", "length", "", None),
        ("GET", "encoding", "hex", "HEX"),
        ("GET", "fsaction", "r-x", "r-x"),
        ("GET", "renewer", "null", None),
        ("GET", "snapshotdiffindex", "", -1),
        ("POST", "newlength", "9223372036854775807", LONG_MAX),
        ("DELETE", "recursive", "true", True),
    ],
)
def test_values(verb: str, name: str, text: str, parsed: object) -> None:
    assert value(verb, name, text) == parsed


@pytest.mark.parametrize(
    ("verb", "name", "text", "message"),
    [
        ("PUT", "permission", "8", 'Failed to parse "8" as a radix-8 short integer.'),
        ("PUT", "permission", "2000", "Invalid parameter range: permission = 2000 > 1777"),
        ("PUT", "permission", "-10", "Invalid parameter range: permission = -10 < 0"),
        ("PUT", "replication", "0", "Invalid parameter range: replication = 0 < 1"),
        ("PUT", "replication", "40000", 'Failed to parse "40000" as a radix-10 short integer.'),
        ("PUT", "overwrite", "yes", 'Failed to parse "yes" to Boolean.'),
        (
            "PUT",
            "destination",
            "a",
            'Invalid parameter value: destination = "a" is not an absolute path.',
        ),
        ("PUT", "renameoptions", "x", "No enum constant org.apache.hadoop.fs.Options.Rename.X"),
        (
            "PUT",
            "aclspec",
            "user:bob",
            f'Invalid value: "user:bob" {OUTSIDE} {ACL_PATTERN}',
        ),
        ("GET", "offset", "-1", "Invalid parameter range: offset = -1 < 0"),
        (
            "GET",
            "offset",
            "9223372036854775808",
            'Failed to parse "9223372036854775808" as a radix-10 long integer.',
        ),
        ("GET", "offset", "²", 'Failed to parse "²" as a radix-10 long integer.'),
        ("GET", "fsaction", "w", 'Invalid value: "w" does not belong to the domain [r-][w-][x-]'),
        ("GET", "encoding", "x", "No enum constant org.apache.hadoop.fs.XAttrCodec.X"),
    ],
)
def test_wrong_values(verb: str, name: str, text: str, message: str) -> None:
    with pytest.raises(IllegalArgument) as caught:
        value(verb, name, text)
    assert caught.value.message == f'Invalid value for webhdfs parameter "{name}": {message}'


def test_the_first_wrong_parameter_in_hadoops_order_is_named() -> None:
    with pytest.raises(IllegalArgument, match='parameter "offset"'):
        RULES.values("GET", {"length": ["x"], "offset": ["x"]})


def test_parameters_of_other_methods_are_ignored() -> None:
    assert "permission" not in RULES.values("GET", {"permission": ["x"]})


def test_every_declared_parameter_is_known() -> None:
    assert {name for names in DECLARED.values() for name in names} == set(PARAMETERS)


def test_patterns_of_an_administrator() -> None:
    rules = ParameterRules(user="^[a-z]+@[[A-Z][0-9.]]+$")
    assert rules.user({"user.name": ["ann@X.1"]}) == "ann@X.1"
    assert rules.user({}) == ""
    with pytest.raises(IllegalArgument, match=re.escape("the domain ^[a-z]+@[[A-Z][0-9.]]+$")):
        rules.user({"user.name": ["ann"]})
    with pytest.raises(re.error):
        Domain("(")
