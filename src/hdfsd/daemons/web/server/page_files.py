"""Adapter. The pages of all daemons: HTML, scripts, styles and an icon from `static/`.

A page is an HTML file with scripts that fill it from /jmx and WebHDFS. Its headers let a browser
run only scripts and styles of the same daemon, so a file name that contains HTML stays text even if
a script handles it wrongly.

The scripts of the NameNode's page are in `static/namenode`, those of the file browser in
`static/explorer`, and those of the other daemons in `static/overviews`. `static/vendor` has the
libraries of other projects, and `static` itself has what several pages share.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from string import Template

from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.router import Route

FOLDER = Path(__file__).parents[1] / "static"
PREFIX = "/static/"
TYPES = {
    ".html": "text/html; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
}
_FILES = {
    path.relative_to(FOLDER).as_posix(): path.read_bytes()
    for path in FOLDER.rglob("*")
    if path.suffix in TYPES
}
"""The content of each file. It is read at import, before an upgrade can replace the files."""
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src {hosts};"
    " frame-src {hosts}; form-action 'none'; base-uri 'none'; frame-ancestors 'self'"
)
OWN_HOST, ALL_HOSTS = "'self'", "*"
OVERVIEWS: Mapping[str, str] = {
    "balancer.html": "Balancer",
    "checkpointnode.html": "CheckpointNode",
    "datanode.html": "DataNode",
    "httpfs.html": "HttpFS",
    "journalnode.html": "JournalNode",
    "status.html": "SecondaryNameNode",
    "zkfc.html": "Failover controller",
}
"""The pages that are made from daemon.html, with their titles. A script of the same name in the
folder `overviews` fills each page."""


def _content(name: str) -> bytes:
    if name not in OVERVIEWS:
        return _FILES[name]
    layout = Template(_FILES["daemon.html"].decode())
    page = name.removesuffix(".html")
    return layout.substitute(page=page, title=OVERVIEWS[name]).encode()


class PageFile:
    """A static file that is read when the daemon starts and served from memory."""

    def __init__(self, name: str, *, hosts: str = OWN_HOST) -> None:
        """`hosts` are the hosts to which its scripts may send requests, and from which they
        may download in a frame."""
        self._content = _content(name)
        self._tag = f'"{hashlib.sha256(self._content).hexdigest()[:32]}"'
        self._headers = {
            "Content-Type": TYPES[Path(name).suffix],
            # A browser asks each time, and gets the content only if it has changed.
            "Cache-Control": "no-cache",
            "ETag": self._tag,
            "Content-Security-Policy": POLICY.format(hosts=hosts),
            "Referrer-Policy": "same-origin",
            "X-Content-Type-Options": "nosniff",
            "X-Frame-Options": "SAMEORIGIN",
        }

    async def handle(self, request: HttpRequest) -> HttpResponse:
        if self._tag in request.headers.get("if-none-match", ""):
            return HttpResponse(304, self._headers)
        return HttpResponse(200, self._headers, self._content)


@cache
def page_routes(first: str, *others: str, with_datanodes: str = "") -> Mapping[str, Route]:
    """Returns the routes of a daemon's HTML pages and the files they use; `/` leads to the first
    page.

    Scripts of the page `with_datanodes` may send requests to other hosts, as the file browser does
    to DataNodes.
    """
    pages = {name: PageFile(name) for name in (first, *others)}
    if with_datanodes:
        pages[with_datanodes] = PageFile(with_datanodes, hosts=ALL_HOSTS)
    shared = {
        f"{PREFIX}{name}": Route(PageFile(name).handle)
        for name in _FILES
        if not name.endswith(".html")
    }

    async def to_first(request: HttpRequest) -> HttpResponse:
        return HttpResponse(302, {"Location": f"/{first}"})

    own = {f"/{name}": Route(page.handle) for name, page in pages.items()}
    return {"/": Route(to_first), "/index.html": Route(to_first), **own, **shared}
