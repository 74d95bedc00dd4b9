"""Patterns that select beans. Java's ObjectName.apply gives the same results."""

from __future__ import annotations

import pytest

from hdfsd.daemons.web.metrics.object_names import MalformedName, NamePattern, selector

STATUS = "Hadoop:service=NameNode,name=NameNodeStatus"
MEMORY = "java.lang:type=Memory"
COLLECTOR = "java.lang:name=gen0,type=GarbageCollector"
NAMES = (STATUS, MEMORY, COLLECTOR)


@pytest.mark.parametrize(
    ("pattern", "found"),
    [
        ("", NAMES),
        ("*:*", NAMES),
        ("Hadoop:*", [STATUS]),
        ("Had??p:*", [STATUS]),
        (STATUS, [STATUS]),
        ("Hadoop:name=NameNodeStatus,service=NameNode", [STATUS]),
        ("Hadoop:service=NameNode,name=NameNode*", [STATUS]),
        ("Hadoop:service=NameNode,name=*ode*tatus", [STATUS]),
        ("Hadoop:service=NameNode", []),
        ("Hadoop:service=NameNode,*", [STATUS]),
        ("Hadoop:*,service=NameNode", [STATUS]),
        ("java.lang:type=*", [MEMORY]),
        ("java.lang:type=*,*", [MEMORY, COLLECTOR]),
        ("hadoop:*", []),
    ],
)
def test_patterns(pattern: str, found: list[str]) -> None:
    parsed = NamePattern.parse(pattern)
    assert [name for name in NAMES if parsed.matches(NamePattern.parse(name))] == list(found)


@pytest.mark.parametrize(
    "text", ["bad", "a:", "a:b", "a:b=c,", "a:b=c,b=d", "a:*,*", "*", '"', "*:*name=X*", "a:b=c=d"]
)
def test_what_is_no_name(text: str) -> None:
    with pytest.raises(MalformedName):
        NamePattern.parse(text)


@pytest.mark.parametrize(
    ("text", "found"), [("*", NAMES), ("*Status", [STATUS]), ("nothing", []), ("java*", NAMES[1:])]
)
def test_other_patterns_are_compared_with_the_whole_name(text: str, found: list[str]) -> None:
    selects = selector(text)
    assert [name for name in NAMES if selects(NamePattern.parse(name))] == list(found)


def test_many_stars_do_not_take_long() -> None:
    long_name = NamePattern.parse("a:b=" + "x" * 5_000)
    assert not NamePattern.parse("a:b=" + "*x" * 100 + "y").matches(long_name)
