"""`hdfsd fsck` against a page that the test serves."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest

from hdfsd.base.errors import ConnectFailed, OutcomeUnknown
from hdfsd.cli import main as cli_main
from hdfsd.cli.inspect.fsck import main
from hdfsd.protocol.wire.messages import acl, client_namenode, ha_service, hdfs
from tests.support.fakes.daemon_calls import HA, ONE, DaemonCalls, daemon_calls

c = client_namenode
Capture = pytest.CaptureFixture[str]
START = "FSCK started by hadoop (auth:SIMPLE) from /127.0.0.1"
HEALTHY = f"{START} for path /d at X\n.\n\nThe filesystem under path '/d' is HEALTHY"


class Pages(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    answers: list[tuple[int, str]]
    asked: list[dict[str, list[str]]]
    cut = False

    def do_GET(self) -> None:
        assert urlsplit(self.path).path == "/fsck"
        self.asked.append(parse_qs(urlsplit(self.path).query))
        status, text = self.answers.pop(0)
        self.send_response(status)
        self.send_header("Content-Length", str(len(text) + self.cut))
        self.end_headers()
        self.wfile.write(text.encode())
        self.close_connection = True

    def log_request(self, code: object = "-", size: object = "-") -> None:
        pass


@pytest.fixture
def pages(monkeypatch: pytest.MonkeyPatch) -> Iterator[type[Pages]]:
    class Fresh(Pages):
        answers: list[tuple[int, str]] = []
        asked: list[dict[str, list[str]]] = []

    with ThreadingHTTPServer(("127.0.0.1", 0), Fresh) as server:
        Thread(target=server.serve_forever).start()
        monkeypatch.setattr(Fresh, "port", server.server_port, raising=False)
        yield Fresh
        server.shutdown()


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[DaemonCalls]:
    """A NameNode where only /d and / exist."""

    def status(request: Any) -> Any:
        if request.src not in ("/", "/d"):
            return c.GetFileInfoResponseProto()
        found = hdfs.HdfsFileStatusProto(
            fileType=hdfs.HdfsFileStatusProto.IS_DIR,
            path=b"",
            length=0,
            permission=acl.FsPermissionProto(perm=0o755),
            owner="o",
            group="g",
            modification_time=0,
            access_time=0,
        )
        return c.GetFileInfoResponseProto(fs=found)

    with daemon_calls(monkeypatch) as made:
        made.answers["getFileInfo"] = status
        yield made


def run(pages: Any, *words: str) -> int:
    return main([*ONE, "-D", f"dfs.namenode.http-address=127.0.0.1:{pages.port}", *words])


def test_the_report_is_printed_as_it_is(pages: Any, calls: DaemonCalls, capsys: Capture) -> None:
    pages.answers.append((200, HEALTHY))
    assert run(pages, "/d", "-files") == 0
    told = capsys.readouterr()
    assert told.out == f"{HEALTHY}\n"
    assert told.err == (
        f"Connecting to namenode via http://127.0.0.1:{pages.port}/fsck?ugi=root&files=1"
        "&path=%2Fd\n"
    )
    assert pages.asked == [{"ugi": ["root"], "files": ["1"], "path": ["/d"]}]


def test_an_empty_report_means_corrupt(pages: Any, calls: DaemonCalls) -> None:
    pages.answers.append((200, ""))
    assert run(pages, "/d") == 1


def test_errors_of_the_page(
    pages: Any, calls: DaemonCalls, monkeypatch: pytest.MonkeyPatch
) -> None:
    pages.answers += [(403, "not you"), (200, HEALTHY)]
    with pytest.raises(Exception, match="Server returned HTTP response code: 403 for URL: http:"):
        run(pages, "/d")
    monkeypatch.setattr(pages, "cut", True)
    with pytest.raises(OutcomeUnknown, match="the body was cut"):
        run(pages, "/d")


def test_all_pages_of_corrupt_blocks(pages: Any, calls: DaemonCalls, capsys: Capture) -> None:
    under = "\n\nThe filesystem under path '/d' has"
    pages.answers += [
        (200, f"{START}\nCookie:\t2\nblk_1\t3\t/d/a\nblk_2\t3\t/d/b\n{under} 2 CORRUPT files\n"),
        (200, f"{START}\nCookie:\t2\n{under} no more CORRUPT files\n"),
        (200, f"{START}\nCookie:\t0\n{under} no CORRUPT files\n"),
        (200, f"{START}\nFSCK ended at X\nAccess denied for user x\n\n\nFsck on path '/d' FAILED"),
    ]
    assert run(pages, "/d", "-list-corruptfileblocks") == 255
    assert capsys.readouterr().out.splitlines() == [
        "The list of corrupt blocks under path '/d' are:",
        "blk_1\t3\t/d/a",
        "blk_2\t3\t/d/b",
        "The filesystem under path '/d' has 2 CORRUPT blocks",
    ]
    assert pages.asked[1]["startblockafter"] == ["2"]
    assert run(pages, "/d", "-list-corruptfileblocks") == 0
    assert capsys.readouterr().out == "The filesystem under path '/d' has 0 CORRUPT blocks\n"
    assert run(pages, "/d", "-list-corruptfileblocks") == 255
    assert capsys.readouterr().out == "Failed to open path '/d': Permission denied\n"


def test_the_active_namenode_is_asked(pages: Any, calls: DaemonCalls, capsys: Capture) -> None:
    state = c.HAServiceStateResponseProto
    calls.answers[8020, "getHAServiceState"] = state(state=ha_service.STANDBY)
    calls.answers[8021, "getHAServiceState"] = state(state=ha_service.ACTIVE)
    pages.answers.append((200, HEALTHY))
    keys = HA | {"dfs.namenode.http-address.ns.nn2": f"127.0.0.1:{pages.port}"}
    options = [word for key, value in keys.items() for word in ("-D", f"{key}={value}")]
    assert main([*options, "/d"]) == 0


@pytest.mark.parametrize(
    ("words", "text"),
    [
        (["/none"], "FileSystem is inaccessible due to:\n.*File does not exist: /none\n"),
        (
            ["none"],
            "FileSystem is inaccessible due to:\n.*: hdfs://127.0.0.1:8020/user/root/none\n",
        ),
        (["file:///"], "FileSystem is file:///\n"),
    ],
)
def test_nothing_to_check(
    words: list[str], text: str, pages: Any, calls: DaemonCalls, capsys: Capture
) -> None:
    assert run(pages, *words) == 255
    assert re.fullmatch(f"{text}DFSck exiting.\n", capsys.readouterr().err)


def test_no_cluster(pages: Any, calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["getFileInfo"] = ConnectFailed("127.0.0.1:8020: refused")
    assert run(pages, "-D", "dfs.client.failover.max.attempts=0", "/") == 255
    assert capsys.readouterr().err == (
        "FileSystem is inaccessible due to:\n127.0.0.1:8020: refused\nDFSck exiting.\n"
    )


def test_wrong_use_and_help(capsys: Capture) -> None:
    for words in ([], ["-files", "/"], ["/a", "/b"], ["/", "-no"]):
        assert main(words) == 255
        told = capsys.readouterr()
        assert "Usage: hdfs fsck <path>" in told.err
        assert told.out == ""
    assert main(["-help"]) == 0
    assert capsys.readouterr().out.startswith("Usage: hdfs fsck <path>")


def test_a_hint_for_ids_with_a_generation_stamp(
    pages: Any, calls: DaemonCalls, capsys: Capture
) -> None:
    pages.answers.append((200, f"{START}\n\nBlock blk_1_2 does not exist\n"))
    assert run(pages, "-blockId", "blk_1_2") == 0
    assert "fsck: blk_1_2: write blk_1, without the generation stamp\n" in capsys.readouterr().err


def test_a_closed_pipe_ends_the_command(
    pages: Any, calls: DaemonCalls, monkeypatch: pytest.MonkeyPatch
) -> None:
    pages.answers.append((200, HEALTHY * 10_000))
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "w") as closed:
        monkeypatch.setattr(sys, "stdout", closed)
        address = f"dfs.namenode.http-address=127.0.0.1:{pages.port}"
        assert cli_main.run("fsck", [*ONE, "-D", address, "/d"]) == 141
