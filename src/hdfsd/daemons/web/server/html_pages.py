"""Core. Builds the HTML pages that a daemon generates itself, with the same layout as the pages in
`static`."""

from __future__ import annotations

from collections.abc import Mapping
from html import escape
from urllib.parse import urlencode

from hdfsd.base.ports.http import HttpRequest

_LINKS: Mapping[str, str] = {
    "/": "Overview",
    "/logs/": "Logs",
    "/logLevel": "Log level",
    "/stacks": "Stacks",
    "/jmx": "Metrics",
    "/conf": "Configuration",
}
HTML = {
    "Content-Type": "text/html;charset=utf-8",
    "Cache-Control": "no-cache",
    "Content-Security-Policy": "default-src 'none'; style-src 'self'; img-src 'self';"
    " form-action 'self'; base-uri 'none'; frame-ancestors 'self'",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "SAMEORIGIN",
}


def link(
    path: str, text: str, parameters: Mapping[str, str] | None = None, *, current: bool = False
) -> str:
    """Returns the HTML of a link. `current` marks a link to the page that contains it."""
    address = f"{path}?{urlencode(parameters)}" if parameters else path
    mark = ' aria-current="page"' if current else ""
    return f'<a href="{escape(address)}"{mark}>{escape(text)}</a>'


def html_page(request: HttpRequest, title: str, content: str) -> bytes:
    """Returns a whole page. `title` is plain text, and `content` is HTML whose texts are already
    escaped."""
    shown, host = escape(title), escape(request.headers.get("host", ""))
    links = "".join(
        link(path, text, current=path != "/" and request.path.startswith(path))
        for path, text in _LINKS.items()
    )
    lines = (
        "<!DOCTYPE html>",
        '<html lang="en">',
        "<head>",
        '<meta charset="utf-8">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<title>{shown}</title>",
        '<link rel="icon" href="/static/icon.svg">',
        '<link rel="stylesheet" href="/static/page.css">',
        "</head>",
        "<body>",
        "<header>",
        f'<div class="title"><h1>{shown}</h1><span class="address">{host}</span></div>',
        f'<nav aria-label="Pages">{links}</nav>',
        "</header>",
        '<main id="main">',
        content,
        "</main>",
        "</body>",
        "</html>",
        "",
    )
    return "\n".join(lines).encode("utf-8", "replace")
