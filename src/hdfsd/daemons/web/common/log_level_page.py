"""Driver. /logLevel: reads and sets the level of a logger, also for Hadoop's `daemonlog`.

Source: Hadoop's LogLevel.Servlet. `daemonlog` prints the lines that begin with `OUTPUT`, without
their tags. Hadoop's logger names are accepted: `org.apache.hadoop.ipc` is `hdfsd.rpc` here.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Mapping
from html import escape
from urllib.parse import parse_qsl

from hdfsd.base.logs.logger_names import LEVELS, level_name, logger_name, parse_level
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.csrf import may_change
from hdfsd.daemons.web.server.html_pages import HTML, html_page
from hdfsd.daemons.web.server.text_responses import text_with_reason

log = logging.getLogger(__name__)

LOG_LEVEL = "/logLevel"
OUTPUT = "<!-- OUTPUT -->"
FORM_BYTES_MAX = 1 << 16


class LogLevelPage:
    async def handle(self, request: HttpRequest) -> HttpResponse:
        if request.method not in ("GET", "HEAD", "POST"):
            return text_with_reason(405, "only GET and POST are served here")
        asked = dict(request.query)
        if request.method == "POST":
            form = await _form(request)
            if form is None:
                return text_with_reason(413, f"the form is larger than {FORM_BYTES_MAX} bytes")
            asked |= form
        name, level = asked.get("log"), asked.get("level")
        if name and level and not may_change(request.method, request.headers):
            return text_with_reason(
                403, "a browser may change a level only with the form of this page, /logLevel"
            )
        lines = _answer(name, level, request) if name else ()
        return HttpResponse(200, HTML, html_page(request, "Log level", _content(lines, name or "")))


async def _form(request: HttpRequest) -> Mapping[str, str] | None:
    """Parses the fields of the body. Returns None if the body is too long."""
    body = bytearray()
    async for chunk in request.body:
        body += chunk
        if len(body) > FORM_BYTES_MAX:
            return None
    return dict(parse_qsl(body.decode("utf-8", "replace")))


def _answer(name: str, level: str | None, request: HttpRequest) -> Iterator[str]:
    """Applies the request, and yields the lines that Hadoop prints for it."""
    ours = logger_name(name)
    yield f"Submitted Class Name: <b>{escape(name)}</b>"
    yield f"Log Class: <b>logging.Logger {escape(ours or 'root')}</b>"
    if level:
        yield f"Submitted Level: <b>{escape(level)}</b>"
        value = parse_level(level)
        if value is None:
            yield f"Bad Level : <b>{escape(level)}</b>"
        elif not _exists(ours):
            yield f"No logger <b>{escape(ours)}</b> is in use: no level was changed"
        else:
            logging.getLogger(ours).setLevel(value)
            # This is a warning so that it is logged at almost every level.
            log.warning(
                "%s set the level of the logger %s to %s", request.peer, ours or "root", level
            )
            yield f"Setting Level to {escape(level)} ..."
    yield f"Effective Level: <b>{level_name(_effective_level(ours))}</b>"


def _exists(name: str) -> bool:
    """Returns whether a logger exists. `logging.getLogger` would create it, and keep it for
    ever."""
    return not name or name in logging.root.manager.loggerDict


def _effective_level(name: str) -> int:
    while not _exists(name):
        name = name.rpartition(".")[0]
    return logging.getLogger(name).getEffectiveLevel()


def _content(lines: Iterable[str], name: str) -> str:
    results = [f"{OUTPUT}{line}<br>" for line in lines]
    loggers = sorted(name for name in logging.root.manager.loggerDict if name.startswith("hdfsd"))
    names = "".join(f"<option>{escape(name)}</option>" for name in ("root", *loggers))
    levels = "".join(f"<option{' selected' if n == 'INFO' else ''}>{n}</option>" for n in LEVELS)
    field = (
        '<label>Logger <input name="log" list="loggers" size="40" required'
        f' value="{escape(name)}"></label>'
    )
    return "\n".join(
        (
            *(('<div class="panel">', "<h2>Result</h2>", *results, "</div>") if results else ()),
            '<div class="panel">',
            "<h2>Read a level</h2>",
            f'<form class="above">{field}<button class="button">Read</button></form>',
            "<h2>Set a level</h2>",
            f'<form class="above" method="post">{field}',
            f'<label>Level <select name="level">{levels}</select></label>',
            '<button class="button">Set</button></form>',
            '<p class="muted">The level lasts until the daemon ends. A logger without a level of'
            " its own has that of the package above it.</p>",
            "</div>",
            f'<datalist id="loggers">{names}</datalist>',
        )
    )
