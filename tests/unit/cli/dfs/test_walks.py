"""Commands whose calls overlap, against a fake NameNode that decides when each call ends."""

from __future__ import annotations

import posixpath
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, IOFault
from hdfsd.cli.dfs import cat
from hdfsd.cli.dfs.shell import main
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.console import paths_and_commands, progress
from hdfsd.tools.console.paths_and_commands import AHEAD_MAX
from hdfsd.tools.console.workers import THREADS
from tests.support.fakes.snapshot_calls import HDFS, status

Capture = pytest.CaptureFixture[str]
LONG_S = 60
PAGE = 1000


class NameNode:
    """A tree in which a directory without the owner's `x` hides its entries."""

    def __init__(self) -> None:
        self.entries: dict[str, list[str]] = {"/": []}
        self.modes = {"/": 0o755}
        self.calls: list[tuple[str, str]] = []
        self.before: Callable[[str, str], object] = lambda method, path: None

    def add(self, *paths: str) -> None:
        for path in paths:
            if (parent := posixpath.dirname(path)) not in self.modes:
                self.add(parent)
            self.entries.setdefault(parent, []).append(posixpath.basename(path))
            self.modes[path] = 0o755

    def paths(self, method: str) -> list[str]:
        return [path for called, path in self.calls.copy() if called == method]

    def _row(self, path: str) -> Any:
        row = status(posixpath.basename(path), directory=path in self.entries)
        row.permission.perm = self.modes[path]
        return row

    def __call__(self, method: str, request: Any) -> Any:
        self.calls.append((method, path := request.src))
        self.before(method, path)
        if not self.modes.get(path if method == "getListing" else posixpath.dirname(path), 1):
            raise AccessControl(f"no access to {path}")
        if method == "getFileInfo":
            found = self._row(path) if path in self.modes else None
            return client_namenode.GetFileInfoResponseProto(fs=found)
        if method == "getListing":
            names = [one for one in sorted(self.entries[path]) if one.encode() > request.startAfter]
            reply = client_namenode.GetListingResponseProto()
            rows = (self._row(posixpath.join(path, name)) for name in names[:PAGE])
            reply.dirList.partialListing.extend(rows)
            reply.dirList.remainingEntries = len(names[PAGE:])
            return reply
        if method == "setPermission":
            self.modes[path] = request.permission.perm
        return client_namenode.SetReplicationResponseProto(result=True)


@pytest.fixture
def namenode(monkeypatch: pytest.MonkeyPatch) -> NameNode:
    made = NameNode()
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.setattr(HdfsFileSystem, "_call", lambda _, *call: made(*call))
    return made


def run(line: str) -> int:
    return main([*HDFS, *line.split()])


@pytest.mark.parametrize(
    ("line", "method", "paths"),
    [
        ("-chmod -R 700 /t", "setPermission", "/t/a/x/1 /t/a/x/2"),
        ("-chown -R ann /t", "setOwner", "/t/a /t/b"),
        ("-setfacl -R -b /t", "removeAcl", "/t/a/x/1 /t/a/x/2"),
        ("-setrep 2 /t/*/*/*", "setReplication", "/t/a/x/1 /t/b/y/3"),
        ("-ls -R /t", "getListing", "/t/a /t/b"),
        ("-find /t", "getListing", "/t/a /t/b"),
        ("-stat /t/*/*/*", "getListing", "/t/a/x /t/b/y"),
        ("-stat /t/a /t/b /t/a/x", "getFileInfo", "/t/a /t/b /t/a/x"),
        ("-touch /t/a /t/b", "setTimes", "/t/a /t/b"),
    ],
)
def test_calls_overlap(namenode: NameNode, line: str, method: str, paths: str) -> None:
    """The paths are siblings or arguments. Those of different directories overlap only if the later
    directory is listed in time."""
    namenode.add("/t/a/x/1", "/t/a/x/2", "/t/b/y/3")
    meeting, met = threading.Barrier(len(paths.split()), timeout=LONG_S), []

    def meet(called: str, path: str) -> None:
        if called == method and path in paths.split():
            met.append(meeting.wait())

    namenode.before = meet
    assert run(line) == 0
    assert len(met) == meeting.parties


def test_an_interrupted_deletion_leaves_the_later_paths(namenode: NameNode) -> None:
    namenode.add("/t/a", "/t/b", "/t/c")

    def interrupt(method: str, path: str) -> None:
        if (method, path) == ("delete", "/t/b"):
            raise KeyboardInterrupt

    namenode.before = interrupt
    with pytest.raises(KeyboardInterrupt):
        run("-rm -skipTrash /t/*")
    assert namenode.paths("delete") == ["/t/a", "/t/b"]


def test_output_and_errors_keep_their_order(
    namenode: NameNode, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    namenode.add("/t/a", "/t/b", "/t/c", "/t/d")
    last = threading.Event()

    def delay(method: str, path: str) -> None:
        if path == "/t/d":
            last.set()
        elif method == "setReplication":
            assert last.wait(LONG_S)
        if path in ("/t/b", "/t/d"):
            raise IOFault(f"{path} fails")

    namenode.before = delay
    monkeypatch.setattr(sys, "stderr", sys.stdout)
    assert run("-setrep 2 /t") == 1
    assert capsys.readouterr().out.splitlines() == [
        "Replication 2 set: /t/a",
        "setrep: /t/b fails",
        "Replication 2 set: /t/c",
        "setrep: /t/d fails",
    ]


def test_a_directory_is_changed_before_it_is_listed(namenode: NameNode, capsys: Capture) -> None:
    namenode.add(*(f"/t/{outer}/{inner}/f" for outer in "abc" for inner in "xyz"))
    namenode.modes |= dict.fromkeys(namenode.modes.keys() - {"/"}, 0)
    assert run("-chmod -R 755 /t") == 0
    assert set(namenode.modes.values()) == {0o755}
    assert run("-chmod -R 000 /t/a /t/b") == 1
    assert capsys.readouterr().err == "chmod: no access to /t/a\nchmod: no access to /t/b\n"
    assert [path for path, mode in sorted(namenode.modes.items()) if not mode] == ["/t/a", "/t/b"]


def test_a_directory_whose_change_fails_is_not_entered(namenode: NameNode) -> None:
    namenode.add("/t/a/f", "/t/b/f")

    def refuse(method: str, path: str) -> None:
        if (method, path) == ("setPermission", "/t/b"):
            raise AccessControl("not the owner")

    namenode.before = refuse
    assert run("-chmod -R 700 /t") == 1
    assert namenode.paths("getListing") == ["/t", "/t/a"]


def test_nested_arguments_follow_each_other(namenode: NameNode, capsys: Capture) -> None:
    names = [f"/t/{number}" for number in range(50)]
    namenode.add(*names)
    assert run(f"-chmod 000 {' '.join(names[1:])} /t /t/0") == 1
    assert namenode.paths("setPermission")[-2:] == ["/t", "/t/0"]
    assert capsys.readouterr().err == "chmod: changing permissions of '/t/0': no access to /t/0\n"


def test_an_interruption_neither_waits_nor_goes_on(namenode: NameNode) -> None:
    namenode.add(*(f"/t/{number:03}" for number in range(200)))
    ended = threading.Event()

    def hang(method: str, path: str) -> None:
        if path == "/t/000":
            raise KeyboardInterrupt
        if path.startswith("/t/"):
            assert ended.wait(LONG_S)

    namenode.before = hang
    with pytest.raises(KeyboardInterrupt):
        run("-chmod -R 700 /t")
    ended.set()
    for thread in threading.enumerate():
        if thread.name.startswith("hdfsd shell"):
            thread.join()
    assert len(namenode.paths("setPermission")) <= 2 + THREADS


def test_a_closed_pipe_ends_a_listing_but_no_change(
    namenode: NameNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    namenode.add(*(f"/t/{number:03}/f" for number in range(300)))

    def output_error() -> OSError | None:
        return BrokenPipeError() if "/t/000" in namenode.paths("getListing") else None

    monkeypatch.setattr(paths_and_commands, "output_error", output_error)
    assert run("-ls -R /t") == 0
    assert len(namenode.paths("getListing")) < 100
    assert run("-setrep 2 /t") == 0
    assert len(namenode.paths("setReplication")) == 300


def test_only_one_large_directory_is_read_whole(namenode: NameNode) -> None:
    namenode.add(*(f"/t/{outer}/{number}" for outer in "abc" for number in range(PAGE + 1)))
    listed: list[str] = []

    def note(method: str, path: str) -> None:
        if path == "/t/a/0":
            listed.extend(namenode.paths("getListing"))

    namenode.before = note
    assert run("-chmod -R 700 /t") == 0
    assert listed.count("/t/a") == 2
    assert max(listed.count("/t/b"), listed.count("/t/c")) <= 1
    assert len(namenode.paths("setPermission")) == len(namenode.modes) - 1


def test_cat_holds_little_and_prints_what_precedes_an_error(
    namenode: NameNode, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """All files have the length 0 in their statuses, like files that are being written."""
    names = [f"/t/{number:03}" for number in range(2 * AHEAD_MAX)]
    namenode.add(*names)
    read, printed, held = [], [], []

    def chunks(_: object, path: str, span: object) -> Iterator[bytes]:
        for _ in range(5):
            read.append(path)
            yield path.encode()
        if path == names[1]:
            raise IOFault("a block is missing")

    def print_bytes(chunks: Iterator[bytes]) -> None:
        for chunk in chunks:
            printed.append(chunk.decode())
            held.append(len(read) - len(printed))

    monkeypatch.setattr(HdfsFileSystem, "read", chunks)
    monkeypatch.setattr(cat, "print_bytes", print_bytes)
    for room, chunks_max in ((10, 2), (100, 5)):
        monkeypatch.setattr(cat, "SMALL_BYTES", room)
        assert run("-cat /t/*") == 1
        assert printed == [name for name in names for _ in range(5)]
        assert max(held) <= chunks_max * AHEAD_MAX
        assert capsys.readouterr().err == "cat: a block is missing\n"
        del read[:], printed[:]


@pytest.mark.parametrize(("line", "shows"), [("-chmod -R 700 /t", True), ("-ls -R /t", False)])
def test_a_terminal_shows_the_progress_of_silent_commands(
    namenode: NameNode, capsys: Capture, monkeypatch: pytest.MonkeyPatch, line: str, shows: bool
) -> None:
    namenode.add("/t/a", "/t/b")
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(progress, "FIRST_S", 0)
    assert run(line) == 0
    shown = capsys.readouterr().err
    assert ("1 files" in shown, shown.endswith("\x1b[2K")) == (shows, shows)
