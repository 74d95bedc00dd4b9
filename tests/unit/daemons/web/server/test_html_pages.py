"""Pages that a daemon writes itself: texts stay texts."""

from __future__ import annotations

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.server.html_pages import html_page, link
from tests.support.http_requests import nothing


def test_texts_are_escaped() -> None:
    request = HttpRequest("GET", "/logs/x", {}, {"host": '"><script>'}, nothing())
    page = html_page(request, "<b>", link("x", "<i>", {"C": '"&'})).decode()
    assert "<title>&lt;b&gt;</title>" in page
    assert "<script>" not in page
    assert '<a href="x?C=%22%26">&lt;i&gt;</a>' in page
    assert '<a href="/logs/" aria-current="page">Logs</a>' in page
