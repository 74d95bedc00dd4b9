from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.topology.sources import ScriptFailed, parse_output, parse_table


def test_a_table_has_comments_and_any_spaces() -> None:
    text = "# hosts\r\n\r\n  Node1\t/r1/ # old\r\n10.0.0.2:9866   /R2\n::1 /r1"
    assert parse_table(text) == {"node1": "/r1", "10.0.0.2:9866": "/R2", "::1": "/r1"}


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("a /r1\nb", "line 2: write a host and its rack"),
        ("a,/r1", "line 1: write a host and its rack with spaces between them, not 'a,/r1'"),
        ("/r1 a", "line 1: write a host and its rack"),
        ("a r1", "line 1: 'r1' is not a rack"),
        ("a /r1\nb /dc/r2", "a is in /r1, but b is in /dc/r2: all racks need the same number"),
    ],
)
def test_a_wrong_table(text: str, error: str) -> None:
    with pytest.raises(ValueError, match=error):
        parse_table(text)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_script_separates_racks_by_any_space(encoding: str) -> None:
    output = "/r1 \t/R2\r\n/zürich/\n".encode(encoding)
    assert parse_output(output, 3) == ["/r1", "/R2", "/zürich"]


@pytest.mark.parametrize(
    ("output", "error"),
    [
        (b"/r1", "printed 1 rack.s. for 2 host"),
        (b"/r1 /r2 /r3", "printed 3 rack.s. for 2 host"),
        (b"/r1 r2", "'r2' is not a rack"),
        (b"/r1 /r\xe4", "not UTF-8"),
    ],
)
def test_a_wrong_output(output: bytes, error: str) -> None:
    with pytest.raises(ScriptFailed, match=error):
        parse_output(output, 2)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            "a /r1#moved",
            ["line 1: '/r1#moved' would be a rack of its own: put a space before a comment"],
        ),
        ("a /r1,", ["line 1: '/r1,' would be a rack of its own: remove the ','"]),
        ("a /r1\nA /r2", ["line 2: a is in /r2, but an earlier line says /r1"]),
        ("# no hosts\n", ["the table lists no host, so all DataNodes would be in one rack"]),
        ("a /rack#1\na /rack#1/\nb /row1,2", []),
    ],
)
def test_probable_mistakes_in_a_table(text: str, expected: list[str]) -> None:
    doubts: list[str] = []
    parse_table(text, doubts.append)
    assert doubts == expected
