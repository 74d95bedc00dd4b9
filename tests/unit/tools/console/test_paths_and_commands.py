"""Options, tables, paths and messages that all shell commands share."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.command_syntax import PATHS, Syntax
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AccessControl, ConfigError, HdfsdError, UsageError
from hdfsd.base.globs import PatternError
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.messages import Message, client_namenode
from hdfsd.protocol.wire.messages import hdfs as hdfs_messages
from hdfsd.tools.console.paths_and_commands import (
    Item,
    Options,
    PathError,
    absolute,
    expand,
    independent_groups,
    item_at,
    message_of,
    not_found,
    table_lines,
)


class NoNameNode(HdfsFileSystem):
    """Its root is an empty directory; it expects no other request."""

    def __init__(self, filesystems: FileSystems) -> None:
        super().__init__(filesystems.conf, filesystems.settings, "ns")

    def _call(self, method: str, request: Message) -> Any:
        assert (method, request.src) == ("getFileInfo", "/")  # type: ignore[attr-defined]
        response = client_namenode.GetFileInfoResponseProto()
        response.fs.SetInParent()
        response.fs.fileType = hdfs_messages.HdfsFileStatusProto.IS_DIR
        return response


@pytest.fixture
def filesystems() -> FileSystems:
    return FileSystems(Configuration.parse([]))


OPTIONS = [
    (["-a", "x"], {"a"}, ["x"]),
    (["-a", "-b", "x", "-a"], {"a", "b"}, ["x", "-a"]),
    (["--", "-a"], set(), ["-a"]),
    (["-a", "-", "x"], {"a"}, ["-", "x"]),
    (["x"], set(), ["x"]),
]


@pytest.mark.parametrize(("words", "flags", "rest"), OPTIONS)
def test_options_come_first(words: list[str], flags: set[str], rest: list[str]) -> None:
    found = Options.parse(Syntax("-a", "-b", PATHS), words)
    assert (set(found.flags), found.arguments) == (flags, rest)


WRONG = [
    (["-z", "x"], "Illegal option -z"),
    ([], "Not enough arguments: expected 1 but got 0"),
    (["-a"], "Not enough arguments: expected 1 but got 0"),
    (["x", "y", "z"], "Too many arguments: expected 2 but got 3"),
]


@pytest.mark.parametrize(("words", "message"), WRONG)
def test_wrong_command_lines(words: list[str], message: str) -> None:
    with pytest.raises(UsageError, match=f"^{message}$"):
        Options.parse(Syntax("-a", PATHS, most=2), words)


def test_tables() -> None:
    rows = [("Name", "Size"), ("a", "10"), ("long", "5")]
    assert table_lines(rows, frozenset({1})) == ["Name  Size", "a       10", "long     5"]
    assert table_lines(rows, frozenset()) == ["Name  Size", "a     10", "long  5"]


def test_messages() -> None:
    assert message_of(AccessControl("Permission denied\n\tat x.y")) == "Permission denied"
    assert message_of(HdfsdError("two\nlines")) == "two\nlines"
    assert message_of(FileNotFoundError(2, "No such file", "/x")) == "/x: No such file"
    assert str(PathError("/x")) == "`/x': Input/output error"
    assert str(not_found("/x")) == "`/x': No such file or directory"
    assert str(not_found("/x", "hdfs://n/x")) == "`/x': No such file or directory: `hdfs://n/x'"


def hdfs() -> FileSystems:
    return FileSystems(Configuration.parse([], {"fs.defaultFS": "hdfs://ns"}))


def test_a_name_keeps_all_its_characters() -> None:
    files = hdfs().of("/")
    texts = ["hdfs://ns/d#old", "/logs?1", "/a%41;b", "x #", "hdfs:/a//b/./c?/", "///a"]
    assert [absolute(files, text) for text in texts] == [
        "/d#old",
        "/logs?1",
        "/a%41;b",
        f"{files.home}/x #",
        "/a/b/c?",
        "/a",
    ]


REFUSED = [
    (
        "/../a",
        UsageError,
        r"^Pathname /\.\./a from hdfs://ns/\.\./a is not a valid DFS filename\.$",
    ),
    ("/c:d", UsageError, "Relative path in absolute URI: c:d$"),
    ("c:d/e", UsageError, "Relative path in absolute URI: c:d/e$"),
    ("//ns/a", ConfigError, '^No FileSystem for scheme "null"$'),
    ("c:/d", ConfigError, '^No FileSystem for scheme "c"$'),
    ("hdfs://a:b:c/d", ConfigError, "^Incomplete HDFS URI, no host: hdfs://a:b:c$"),
    ("/a\udcff", HdfsdError, r"`/a\\udcff': HDFS has no names that are not UTF-8"),
    ("/{a", PatternError, "Unclosed group at pos 2: `{a`$"),
]


@pytest.mark.parametrize(("text", "error", "message"), REFUSED)
def test_paths_that_hdfs_can_not_have(text: str, error: type[Exception], message: str) -> None:
    filesystems = hdfs()
    files = filesystems._made["hdfs://ns"] = NoNameNode(filesystems)
    assert files.uri == "hdfs://ns"
    with pytest.raises(error, match=message):
        expand(filesystems, text)


def test_items_are_shown_as_typed(
    filesystems: FileSystems, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "d").mkdir()
    for name in ("a1", "a2", "b"):
        (tmp_path / "d" / name).write_text(name)
    shown = {
        pattern: [item.text for item in expand(filesystems, pattern)]
        for pattern in ("d/a*", f"{tmp_path}/d/[b-z]", f"file://{tmp_path}/d/b", "d/../d", "none")
    }
    assert shown == {
        "d/a*": ["d/a1", "d/a2"],
        f"{tmp_path}/d/[b-z]": [f"{tmp_path}/d/b"],
        f"file://{tmp_path}/d/b": [f"file://{tmp_path}/d/b"],
        "d/../d": ["d"],
        "none": ["none"],
    }
    assert expand(filesystems, "x*") == []
    assert not expand(filesystems, "none")[0].exists


def test_children_and_parents(filesystems: FileSystems, tmp_path: Path) -> None:
    (tmp_path / "d").mkdir()
    (tmp_path / "d/f").write_bytes(b"12345")
    directory = item_at(filesystems, f"{tmp_path}/d/", local=True)
    (child,) = directory.children()
    assert child.text == f"{tmp_path}/d/f"
    assert child.need().length == 5
    missing = item_at(filesystems, f"{tmp_path}/none/x", local=True)
    assert not missing.parent_exists()
    assert directory.parent_exists()
    with pytest.raises(PathError, match="No such file"):
        missing.need()


def test_an_empty_path_is_refused(filesystems: FileSystems) -> None:
    with pytest.raises(UsageError, match="empty string"):
        expand(filesystems, "")


@pytest.mark.parametrize(
    "groups",
    [
        "/a /ab /b/c /b/d",
        "/a /b | /a /c",
        "/a/b/c /x | /a | /a/d /a/e",
        "/a | / | /b",
        "/a | /.reserved/raw/b | /c",
    ],
)
def test_related_arguments_are_in_different_groups(filesystems: FileSystems, groups: str) -> None:
    items = [Item(filesystems.local(), one, one, None) for one in groups.replace("|", "").split()]
    found = independent_groups(items, lambda item: [item.path])
    assert " | ".join(" ".join(item.path for item in group) for group in found) == groups
