"""The pages that every daemon serves, and who may see them."""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ports.diagnostics import LoggedError
from hdfsd.base.ports.http import FileBody, HttpRequest, HttpResponse
from hdfsd.daemons.web.common.daemon_pages import DaemonPages
from hdfsd.io.process.diagnostics import Place, RealLogDirectory

BROWSER = {"user-agent": "Mozilla/5.0", "host": "nn1:9870"}
GUARDED = {"hadoop.security.authorization": "true", "dfs.cluster.administrators": "boss ops"}


class Process:
    """A process with one log file and one error."""

    def __init__(self, directory: Path | None) -> None:
        place = None if directory is None else Place(str(directory))
        self.logs = RealLogDirectory(lambda: place)

    async def stacks(self) -> str:
        return "Process Thread Dump: "

    def errors(self) -> tuple[LoggedError, ...]:
        return (LoggedError(1, 2, 3, "ERROR", "hdfsd.x", "<b>"),)


async def _body(data: bytes) -> AsyncIterator[bytes]:
    yield data


async def _own(request: HttpRequest) -> HttpResponse:
    return HttpResponse(200, {}, f"own {request.method} {request.path}".encode())


async def groups_of(user: str) -> tuple[str, ...]:
    return ("ops",) if user == "olga" else ("staff",)


class Daemon:
    def __init__(self, directory: Path | None, settings: dict[str, str]) -> None:
        conf = Configuration.parse([], settings)
        self._handler = DaemonPages(conf, Process(directory), groups_of).around(_own)

    def ask(
        self,
        path: str,
        headers: dict[str, str] | None = None,
        *,
        method: str = "GET",
        form: str = "",
        **query: str,
    ) -> HttpResponse:
        asked = {name.replace("_", "."): value for name, value in query.items()}
        request = HttpRequest(method, path, asked, headers or {}, _body(form.encode()), "10.0.0.9")
        return asyncio.run(self._handler(request))  # type: ignore[arg-type]


def text_of(response: HttpResponse) -> str:
    body = response.body
    if isinstance(body, FileBody):
        data = body.file.read_at(0, body.size)
        body.file.close()
        return data.decode()
    assert isinstance(body, bytes)
    return body.decode()


@pytest.fixture
def logs(tmp_path: Path) -> Path:
    """A log directory with a secret beside it."""
    directory = tmp_path / "logs"
    (directory / "old").mkdir(parents=True)
    (directory / "a <b>.log").write_text("0123456789")
    (directory / "old/x.log.gz").write_bytes(b"\x1f\x8b")
    (tmp_path / "secret").write_text("secret")
    (directory / "link").symlink_to(tmp_path / "secret")
    (directory / "inner").symlink_to("a <b>.log")
    return directory


@pytest.fixture
def daemon(logs: Path) -> Daemon:
    return Daemon(logs, {})


def test_the_list_of_logs(daemon: Daemon) -> None:
    redirect = daemon.ask("/logs")
    assert (redirect.status, redirect.headers["Location"]) == (302, "/logs/")
    page = text_of(daemon.ask("/logs/"))
    assert '<a href="./a%20%3Cb%3E.log">a &lt;b&gt;.log</a>' in page
    assert '<a href="./old/">old/</a>' in page
    assert "secret" not in page
    assert ">link<" not in page
    by_size = text_of(daemon.ask("/logs/", C="S", O="D"))
    assert by_size.index("a &lt;b&gt;.log") < by_size.index("old/")
    assert "../" in text_of(daemon.ask("/logs/old/"))


@pytest.mark.parametrize(
    ("header", "status", "text", "content_range"),
    [
        ("", 200, "0123456789", None),
        ("bytes=2-4", 206, "234", "bytes 2-4/10"),
        ("bytes=-3", 206, "789", "bytes 7-9/10"),
        ("bytes=10-", 416, "", "bytes */10"),
    ],
)
def test_a_log_and_parts_of_it(
    daemon: Daemon, header: str, status: int, text: str, content_range: str | None
) -> None:
    answer = daemon.ask("/logs/a <b>.log", {"range": header})
    assert (answer.status, text_of(answer)) == (status, text)
    assert answer.headers.get("Content-Range") == content_range
    assert answer.headers["Content-Type"] == "text/plain;charset=utf-8"


@pytest.mark.parametrize(
    "path", ["link", "../secret", "old/../../secret", "none", "a <b>.log/x", "nul\0l"]
)
def test_nothing_else_is_shown(daemon: Daemon, path: str) -> None:
    assert daemon.ask(f"/logs/{path}").status == 404


def test_a_link_to_another_log(daemon: Daemon) -> None:
    assert text_of(daemon.ask("/logs/inner")) == "0123456789"


def test_without_logs(logs: Path) -> None:
    assert "HADOOP_LOG_DIR" in text_of(Daemon(None, {}).ask("/logs/"))
    disabled = Daemon(logs, {"hadoop.http.logs.enabled": "false"}).ask("/logs/")
    assert (disabled.status, text_of(disabled)) == (404, "hadoop.http.logs.enabled is false")


def test_the_others(daemon: Daemon) -> None:
    assert text_of(daemon.ask("/stacks")).startswith("Process Thread Dump")
    assert daemon.ask("/prof").status == 500
    assert daemon.ask("/conf", name="dfs.replication").status == 200
    assert daemon.ask("/conf", method="POST").status == 405
    assert text_of(daemon.ask("/other", method="PUT")) == "own PUT /other"
    (error,) = json.loads(text_of(daemon.ask("/lastErrors")))["errors"]
    assert error == {
        "first_ms": 1,
        "last_ms": 2,
        "count": 3,
        "level": "ERROR",
        "logger": "hdfsd.x",
        "message": "<b>",
    }


@pytest.mark.parametrize(
    ("requires_admin", "user", "allowed"),
    [
        ("false", "", {"/jmx", "/conf", "/stacks"}),
        ("true", "", set()),
        ("true", "joe", set()),
        ("true", "boss", {"/jmx", "/conf", "/stacks", "/logs/", "/logLevel", "/lastErrors"}),
        ("true", "olga", {"/jmx", "/conf", "/stacks", "/logs/", "/logLevel", "/lastErrors"}),
    ],
)
def test_who_may_see_them(logs: Path, requires_admin: str, user: str, allowed: set[str]) -> None:
    key = "hadoop.security.instrumentation.requires.admin"
    daemon = Daemon(logs, {**GUARDED, key: requires_admin})
    for path in ("/jmx", "/conf", "/stacks", "/logs/", "/logLevel", "/lastErrors"):
        answer = daemon.ask(path, **{"user.name": user} if user else {})
        assert answer.status == (200 if path in allowed else 403), path
    for path in ("/verdict", "/history"):
        answer = daemon.ask(path, **{"user.name": user} if user else {})
        assert answer.status == (200 if "/jmx" in allowed else 403), path
    assert daemon.ask("/metrics").status == 200


def test_the_user_is_remembered(logs: Path) -> None:
    daemon = Daemon(logs, GUARDED)
    # Hadoop's daemonlog sends the name with OPTIONS, and then only the cookie.
    first = daemon.ask("/logLevel", method="OPTIONS", user_name="boss")
    assert first.status == 200
    cookie = first.headers["Set-Cookie"].partition(";")[0]
    assert daemon.ask("/logs/", {"cookie": f"other=1; {cookie}"}).status == 200
    assert "Set-Cookie" not in daemon.ask("/logs/", user_name='a"; b').headers
    assert "Set-Cookie" not in daemon.ask("/webhdfs/v1/x", user_name="boss").headers


@pytest.fixture
def level() -> Iterator[logging.Logger]:
    logger = logging.getLogger("hdfsd.rpc")
    before = logger.level
    yield logger
    logger.setLevel(before)


def printed(response: HttpResponse) -> list[str]:
    """What `daemonlog` prints: the marked lines."""
    marked = [line for line in text_of(response).splitlines() if "OUTPUT" in line]
    return [
        line.replace("<b>", "").replace("</b>", "")[15:].removesuffix("<br>") for line in marked
    ]


def test_levels_are_read_and_set(daemon: Daemon, level: logging.Logger) -> None:
    name = "org.apache.hadoop.ipc.Server"
    lines = printed(daemon.ask("/logLevel", log=name, level="debug"))
    assert lines == [
        f"Submitted Class Name: {name}",
        "Log Class: logging.Logger hdfsd.rpc",
        "Submitted Level: debug",
        "Setting Level to debug ...",
        "Effective Level: DEBUG",
    ]
    assert level.level == logging.DEBUG
    assert printed(daemon.ask("/logLevel", log=name, level="<x>"))[3] == "Bad Level : &lt;x&gt;"
    assert level.level == logging.DEBUG


def test_unknown_loggers_are_not_created(daemon: Daemon) -> None:
    before = set(logging.root.manager.loggerDict)
    assert len(printed(daemon.ask("/logLevel", log="no.such"))) == 3
    assert "is in use" in printed(daemon.ask("/logLevel", log="no.such", level="INFO"))[3]
    assert set(logging.root.manager.loggerDict) == before


def test_a_browser_changes_levels_only_with_the_form(daemon: Daemon, level: logging.Logger) -> None:
    level.setLevel(logging.ERROR)
    assert daemon.ask("/logLevel", BROWSER, log="hdfsd.rpc").status == 200
    assert daemon.ask("/logLevel", BROWSER, log="hdfsd.rpc", level="INFO").status == 403
    form = "log=hdfsd.rpc&level=INFO"
    foreign: Any = {**BROWSER, "origin": "http://elsewhere"}
    assert daemon.ask("/logLevel", foreign, method="POST", form=form).status == 403
    assert level.level == logging.ERROR
    own = {**BROWSER, "origin": "http://nn1:9870"}
    assert daemon.ask("/logLevel", own, method="POST", form=form).status == 200
    assert level.level == logging.INFO
    assert daemon.ask("/logLevel", own, method="POST", form="x" * 70_000).status == 413


@pytest.mark.parametrize(("enabled", "status"), [("false", 404), ("true", 200)])
def test_hadoops_metrics_are_optional(logs: Path, enabled: str, status: int) -> None:
    daemon = Daemon(logs, {"hadoop.prometheus.endpoint.enabled": enabled})
    assert daemon.ask("/prom").status == status
