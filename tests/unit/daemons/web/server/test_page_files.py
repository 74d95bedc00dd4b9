"""Pages and their files: types, caching, and headers that keep users' texts from running."""

from __future__ import annotations

import asyncio
import re

import pytest

from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server import page_files
from hdfsd.daemons.web.server.page_files import FOLDER, OVERVIEWS, page_routes
from hdfsd.daemons.web.server.router import Router
from tests.support.http_requests import nothing

PAGES = sorted({path.name for path in FOLDER.glob("*.html")} - {"daemon.html"} | set(OVERVIEWS))


def ask(path: str, page: str = PAGES[0], **headers: str) -> HttpResponse:
    names = {name.replace("_", "-"): value for name, value in headers.items()}
    request = HttpRequest("GET", path, {}, names, nothing())
    return asyncio.run(Router(page_routes(page)).handle(request))


def test_the_root_leads_to_the_first_page() -> None:
    for path in ("/", "/index.html"):
        answer = ask(path)
        assert (answer.status, answer.headers["Location"]) == (302, f"/{PAGES[0]}")


def test_a_file_is_sent_again_only_after_a_change() -> None:
    first = ask("/static/page.css")
    assert first.status == 200
    assert first.headers["Content-Type"] == "text/css; charset=utf-8"
    assert first.body == (FOLDER / "page.css").read_bytes()
    again = ask("/static/page.css", if_none_match=first.headers["ETag"])
    assert (again.status, again.body) == (304, b"")
    assert ask("/static/page.css", if_none_match='"other"').status == 200


def test_only_the_files_of_the_folder_are_served() -> None:
    for path in ("/static/", "/static/missing.js", "/static/../page_files.py", "/static/%2e%2e"):
        assert ask(path).status == 404


def test_a_page_runs_only_scripts_of_its_daemon() -> None:
    answer = ask(f"/{PAGES[0]}")
    policy = answer.headers["Content-Security-Policy"]
    assert "script-src 'self';" in policy
    assert "connect-src 'self';" in policy
    assert "unsafe" not in policy
    assert answer.headers["X-Content-Type-Options"] == "nosniff"
    assert answer.headers["X-Frame-Options"] == "SAMEORIGIN"


def test_only_a_page_that_needs_datanodes_may_ask_other_hosts(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(page_files, "_FILES", {"one.html": b"one", "files.html": b"files"})
    routes = page_routes("one.html", with_datanodes="files.html")
    request = HttpRequest("GET", "/", {}, {}, nothing())
    hosts = {
        name: re.search("connect-src ([^;]+)", answer.headers["Content-Security-Policy"])
        for name in ("/one.html", "/files.html")
        for answer in [asyncio.run(routes[name].handler(request))]
    }
    assert {name: found and found[1] for name, found in hosts.items()} == {
        "/one.html": "'self'",
        "/files.html": "*",
    }


@pytest.mark.parametrize("name", PAGES)
def test_every_page_has_the_layout_and_works_without_other_hosts(name: str) -> None:
    body = ask(f"/{name}", name).body
    assert isinstance(body, bytes)
    text = body.decode()
    for part in ('lang="en"', "viewport", 'class="skip"', 'id="messages"', 'id="main"', "noscript"):
        assert part in text
    cited = re.findall(r'(?:src|href)="(/static/[^"]+)"', text)
    assert "/static/page.css" in cited
    for path in cited:
        assert ask(path, name).status == 200
    assert "//" not in re.sub(r"<!--.*?-->", "", text).replace("<!DOCTYPE", "")
    assert not re.search(r"<script(?![^>]*src=)|\son\w+=|\sstyle=", text)


def test_scripts_import_only_what_exists() -> None:
    scripts = {str(path.relative_to(FOLDER)): path.read_text() for path in FOLDER.rglob("*.js")}
    exported = re.compile(r"^export (?:async )?(?:function|const|class) (\w+)", re.MULTILINE)
    imported = re.compile(r"^import \{([^}]+)\} from \"/static/(\S+)\";", re.MULTILINE)
    missing = [
        f"{script}: {name}"
        for script, text in scripts.items()
        for names, source in imported.findall(text)
        for name in re.findall(r"(\w+)(?: as \w+)?", names)
        if name not in exported.findall(scripts[source])
    ]
    assert not missing
