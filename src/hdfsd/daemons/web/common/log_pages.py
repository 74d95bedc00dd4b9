"""Driver. /logs: the log files of a daemon, as Hadoop's HttpServer2 serves them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from email.utils import formatdate
from urllib.parse import quote

from hdfsd.base.ports.diagnostics import LogDirectory, LogEntry
from hdfsd.base.ports.disk import ReadFile
from hdfsd.base.ports.http import FileBody, HttpRequest, HttpResponse
from hdfsd.daemons.web.server.byte_ranges import Unsatisfiable, parse_range
from hdfsd.daemons.web.server.html_pages import HTML, html_page, link
from hdfsd.daemons.web.server.text_responses import text_with_reason

LOGS = "/logs"
_COLUMNS: Mapping[str, str] = {"N": "Name", "M": "Last modified", "S": "Size"}
"""The titles of the columns, by the value of the sorting parameter C. O=D reverses the order."""


class PartOfFile:
    """A range of an open file (ports.disk.ReadFile)."""

    def __init__(self, file: ReadFile, start: int, size: int) -> None:
        self.path = file.path
        self._file = file
        self._start = start
        self._size = size

    def size(self) -> int:
        return self._size

    def read_at(self, offset: int, limit: int) -> bytes:
        return self._file.read_at(self._start + offset, min(limit, self._size - offset))

    def close(self) -> None:
        self._file.close()


class LogPages:
    def __init__(self, logs: LogDirectory) -> None:
        self._logs = logs

    async def handle(self, request: HttpRequest) -> HttpResponse:
        if not self._logs.exists:
            return text_with_reason(
                404, "this daemon writes no log file: set HADOOP_LOG_DIR, and start it again"
            )
        path = request.path.removeprefix(LOGS).strip("/")
        try:
            entries = await self._logs.list(path)
            if entries is None:
                return await self._file(path, request)
        except OSError as error:
            status = 403 if isinstance(error, PermissionError) else 404
            return text_with_reason(status, f"{request.path}: {error.strerror}")
        if not request.path.endswith("/"):
            # Links in the page are relative, so its path must end with a slash.
            query = f"?{request.query_text}" if request.query_text else ""
            return HttpResponse(302, {"Location": f"{quote(request.path)}/{query}"})
        return HttpResponse(200, HTML, _listing(request, path, entries))

    async def _file(self, path: str, request: HttpRequest) -> HttpResponse:
        file, mtime_ms = await self._logs.open(path)
        size = file.size()
        headers = {
            "Content-Type": "application/gzip"
            if path.endswith(".gz")
            else "text/plain;charset=utf-8",
            "X-Content-Type-Options": "nosniff",
            "Cache-Control": "no-cache",
            "Last-Modified": formatdate(mtime_ms / 1000, usegmt=True),
            "Accept-Ranges": "bytes",
        }
        try:
            part = parse_range(request.headers.get("range", ""), size)
        except Unsatisfiable:
            file.close()
            return HttpResponse(416, headers | {"Content-Range": f"bytes */{size}"})
        if part is None:
            return HttpResponse(200, headers, FileBody(file, size))
        headers["Content-Range"] = f"bytes {part.start}-{part.end - 1}/{size}"
        length = part.end - part.start
        return HttpResponse(206, headers, FileBody(PartOfFile(file, part.start, length), length))


def _listing(request: HttpRequest, path: str, entries: Sequence[LogEntry]) -> bytes:
    column, down = request.query.get("C", "N"), request.query.get("O") == "D"

    def heads() -> Iterator[str]:
        for key, title in _COLUMNS.items():
            sign = (" ↓" if down else " ↑") if key == column else ""
            order = {"C": key, "O": "D" if key == column and not down else "A"}
            kind = ' class="number"' if key == "S" else ""
            yield f'<th scope="col"{kind}>{link("", title + sign, order)}</th>'

    def rows() -> Iterator[str]:
        if path:
            yield f"<tr><td>{link('../', 'Parent directory')}</td><td></td><td></td></tr>"
        for entry in sorted(entries, key=lambda entry: _key(entry, column), reverse=down):
            name = f"{entry.name}/" if entry.is_directory else entry.name
            size = "" if entry.is_directory else f"{entry.size:,}"
            target = f"./{quote(name, errors='replace')}"
            yield (
                f"<tr><td>{link(target, name)}</td>"
                f'<td data-title="Last modified">{_time(entry.mtime_ms)}</td>'
                f'<td data-title="Bytes" class="number">{size}</td></tr>'
            )

    table = (
        '<div class="panel"><div class="scroll"><table class="cards">',
        f"<thead><tr>{''.join(heads())}</tr></thead>",
        "<tbody>",
        *rows(),
        "</tbody>",
        "</table></div></div>",
    )
    return html_page(request, request.path, "\n".join(table))


def _key(entry: LogEntry, column: str) -> tuple[int, str]:
    value = {"M": entry.mtime_ms, "S": entry.size}.get(column, 0)
    return value, entry.name


def _time(wall_ms: int) -> str:
    return datetime.fromtimestamp(wall_ms // 1000, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")
