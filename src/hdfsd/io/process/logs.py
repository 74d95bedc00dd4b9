"""Adapter. Log output, one line per event: to standard error, or to a file for a daemon."""

from __future__ import annotations

import json
import logging
import os
import socket
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from functools import partial
from stat import S_ISREG
from types import TracebackType

from hdfsd.base.control_characters import escape_controls
from hdfsd.base.errors import ConfigError
from hdfsd.base.logs.logger_names import AUDIT, parse_level
from hdfsd.io.java_properties import system_user
from hdfsd.io.process.log_queue import LogQueue

log = logging.getLogger(__name__)

FORMAT = "%(asctime)s %(levelname)s %(name)s: %(message)s"
FORMAT_VARIABLE = "HDFSD_LOG_FORMAT"
STANDARD_OUTPUTS = (1, 2)
ROLLING_APPENDER, BYTES_MAX, BACKUPS_MAX = "RFA", 256 << 20, 20
"""The name of the appender with which Hadoop's daemons rotate their logs, and its limits."""

_files: dict[int, str] = {}
"""The log files that this process writes, by descriptor."""
_other_files: dict[str, None] = {}
"""The log files that their writers reopen themselves."""


class _Formatter(logging.Formatter):
    """A formatter that escapes control characters, and indents all lines of an event but the first.
    Users' text, such as a file name, must neither control a terminal nor look like events."""

    def format(self, record: logging.LogRecord) -> str:
        return "\n    ".join(escape_controls(super().format(record)).splitlines())


class _JsonFormatter(logging.Formatter):
    """A formatter that writes each event as one JSON object, in one line of ASCII."""

    def format(self, record: logging.LogRecord) -> str:
        more = {}
        if record.exc_info and record.exc_info[0] is not None:
            more["exception"] = self.formatException(record.exc_info)
        if record.stack_info:
            more["stack"] = record.stack_info
        moment = datetime.fromtimestamp(record.created, UTC)
        return _json_line(moment, record.levelname, record.name, record.getMessage(), **more)


class _JournalFormatter(logging.Formatter):
    """A formatter that marks each line of another one with its priority for systemd's journal."""

    def __init__(self, plain: logging.Formatter) -> None:
        super().__init__()
        self._plain = plain

    def format(self, record: logging.LogRecord) -> str:
        return with_priority(self._plain.format(record), record.levelno)


class _RollingHandler(logging.FileHandler):
    """A handler that rotates its file by size. Unlike that of the standard library, it keeps its
    descriptor, which `reopen_logs` needs."""

    def flush(self) -> None:
        super().flush()
        self.rotate_if_full()

    def rotate_if_full(self) -> None:
        with suppress(OSError):  # The log then goes on in the same file.
            if self.stream is not None and os.fstat(self.stream.fileno()).st_size >= BYTES_MAX:
                if _path_of(self.stream.fileno()) == os.path.realpath(self.baseFilename):
                    rotate(self.baseFilename, BACKUPS_MAX)
                _reopen(self.stream.fileno(), self.baseFilename)


class _QueuedHandler(logging.Handler):
    """A handler that takes the place of another one, and passes its lines to a LogQueue."""

    def __init__(self, queue: LogQueue, replaced: logging.Handler) -> None:
        super().__init__()
        self.queue = queue
        self.formatter = replaced.formatter
        self._replaced = replaced

    def handle(self, record: logging.LogRecord) -> bool:
        try:
            self.queue.write(f"{self._replaced.format(record)}\n")
        except Exception:  # noqa: BLE001 - an invalid message must not end the work that logs it
            self.handleError(record)
        is_loop = threading.current_thread() is threading.main_thread()
        if record.levelno >= logging.CRITICAL and not is_loop:
            self.queue.drain()  # The thread may be about to end the process.
        return True

    def close(self) -> None:
        self.queue.drain()
        self._replaced.close()
        super().close()


@contextmanager
def logs_in_background() -> Iterator[None]:
    """Makes threads write the log and standard error (R8). When the context has ended, each write
    waits a limited time for its thread, so that the process does not exit before its last lines are
    written."""
    errors, queues = sys.stderr, []
    if errors is sys.__stderr__ and errors is not None:
        queues.append(LogQueue(errors.fileno(), partial(_describe_loss, _error_formatter())))
        sys.stderr = queues[0]
    for place, handler in enumerate(logging.root.handlers):
        if isinstance(handler, _QueuedHandler):
            continue
        if not isinstance(handler.formatter, _Formatter | _JsonFormatter | _JournalFormatter):
            continue
        if isinstance(handler, logging.FileHandler) and handler.stream is not None:
            after = handler.rotate_if_full if isinstance(handler, _RollingHandler) else lambda: None
            describe = partial(_describe_loss, handler.formatter)
            queues.append(LogQueue(handler.stream.fileno(), describe, after))
        if queues:
            logging.root.handlers[place] = _QueuedHandler(queues[-1], handler)
    try:
        yield
    finally:
        for queue in queues:
            queue.is_ending = True
            queue.drain()


def _describe_loss(formatter: logging.Formatter, count: int) -> str:
    text = f"this log has lost {count} line(s), because it was too slow or could not be written"
    record = logging.LogRecord(log.name, logging.ERROR, "", 0, text, None, None)
    return f"{formatter.format(record)}\n"


def _formatter() -> logging.Formatter:
    return _JsonFormatter() if logs_are_json() else _Formatter(FORMAT)


def _error_formatter() -> logging.Formatter:
    """Returns the formatter for standard error."""
    return _JournalFormatter(_formatter()) if _errors_go_to_journal() else _formatter()


def _errors_go_to_journal() -> bool:
    """Returns whether standard error is systemd's journal. It is not enough that $JOURNAL_STREAM is
    set, because a child whose output is redirected inherits the variable too."""
    try:
        status = os.fstat(2)
    except OSError:
        return False
    return os.environ.get("JOURNAL_STREAM") == f"{status.st_dev}:{status.st_ino}"


def print_error(text: str) -> None:
    """Prints the error that ends a command, so that systemd's journal also records it as one."""
    lines = with_priority(text, logging.ERROR) if _errors_go_to_journal() else text
    if sys.stderr is not None:
        sys.stderr.write(f"{lines}\n")


def _json_line(moment: datetime, level: str, logger: str, message: str, **more: str) -> str:
    time = moment.astimezone().isoformat(timespec="milliseconds")
    return json.dumps({"time": time, "level": level, "logger": logger, "message": message, **more})


def _chosen_format() -> str:
    return os.environ.get(FORMAT_VARIABLE, "").strip().lower() or "text"


def logs_are_json() -> bool:
    return _chosen_format() == "json"


def _log_uncaught(
    kind: type[BaseException], error: BaseException | None, trace: TracebackType | None
) -> None:
    log.critical("uncaught exception", exc_info=(kind, error or kind(), trace))


def _log_what_python_prints() -> None:
    """Turns Python's own output on standard error into events."""
    logging.captureWarnings(True)
    sys.excepthook = _log_uncaught
    threading.excepthook = lambda at: _log_uncaught(at.exc_type, at.exc_value, at.exc_traceback)
    sys.unraisablehook = lambda at: _log_uncaught(at.exc_type, at.exc_value, at.exc_traceback)


def set_up_logging(default: int = logging.INFO) -> None:
    """Logs to standard error. The level is the first item of $HADOOP_ROOT_LOGGER (`DEBUG,console`),
    else $HADOOP_LOGLEVEL, else `default`. $HDFSD_LOG_FORMAT is `text` or `json`."""
    chosen = os.environ.get("HADOOP_ROOT_LOGGER") or os.environ.get("HADOOP_LOGLEVEL", "")
    level = parse_level(chosen.split(",")[0]) or default
    _log_to(logging.StreamHandler(sys.stderr), _error_formatter(), level)
    if logs_are_json() or _errors_go_to_journal():
        _log_what_python_prints()
    if _chosen_format() not in ("text", "json"):
        log.warning("%s=%r is ignored: write text or json", FORMAT_VARIABLE, _chosen_format())
    _files.clear()
    _other_files.clear()
    for descriptor in STANDARD_OUTPUTS:
        path = _path_of(descriptor)
        if path is not None:
            _files[descriptor] = path


def log_to_directory(daemon: str) -> str | None:
    """Logs to a file in $HADOOP_LOG_DIR, named as Hadoop's scripts name it, and returns its path.

    Returns None if the variable is not set. Raises ConfigError if the file can't be written.
    """
    directory = os.environ.get("HADOOP_LOG_DIR")
    if not directory:
        return None
    who = os.environ.get("HADOOP_IDENT_STRING") or system_user()
    name = os.environ.get("HADOOP_LOGFILE") or f"hadoop-{who}-{daemon}-{socket.gethostname()}.log"
    path = os.path.abspath(os.path.join(directory, name))
    appenders = map(str.strip, os.environ.get("HADOOP_ROOT_LOGGER", "").upper().split(",")[1:])
    kind = _RollingHandler if ROLLING_APPENDER in appenders else logging.FileHandler
    try:
        os.makedirs(directory, exist_ok=True)
        handler = kind(path, encoding="utf-8", errors="backslashreplace")
    except OSError as error:
        raise ConfigError(f"HADOOP_LOG_DIR: {path} can't be written: {error.strerror}") from error
    _log_to(handler, _formatter(), logging.root.level)
    assert handler.stream is not None
    _files[handler.stream.fileno()] = path
    return path


def _log_to(handler: logging.Handler, formatter: logging.Formatter, level: int) -> None:
    handler.setFormatter(formatter)
    logging.basicConfig(level=level, handlers=[handler], force=True)


def _recent_moment(text: str) -> datetime:
    """Parses a local time that has just passed, also in the hour that repeats when summer time
    ends."""
    moment, now = datetime.fromisoformat(text), datetime.now(UTC)
    readings = (moment.replace(fold=fold).astimezone(UTC) for fold in (0, 1))
    return min(readings, key=lambda reading: abs(reading - now))


def copy_to_log(lines: str) -> None:
    """Writes lines of the audit log to the log of this process. Raises OSError."""
    if logs_are_json():
        parts = (line.split(" ", 4) for line in lines.split("\n")[:-1])
        lines = "".join(
            _json_line(_recent_moment(f"{day} {time}"), level, AUDIT, message) + "\n"
            for day, time, level, _, message in parts
        )
    for handler in logging.root.handlers:
        text = lines
        if lines and isinstance(handler.formatter, _JournalFormatter):
            text = with_priority(lines.removesuffix("\n"), logging.INFO) + "\n"
        if isinstance(handler, _QueuedHandler):
            handler.queue.write_now(text.encode())
        elif isinstance(handler, logging.StreamHandler):
            handler.acquire()
            try:
                handler.stream.write(text)
                handler.flush()
            finally:
                handler.release()


def add_log_file(path: str) -> None:
    """Counts a further file among the logs of this process, so that its pages show the file."""
    _other_files[path] = None


def log_files() -> tuple[str, ...]:
    """Returns the log files that this process writes."""
    return (*_other_files, *_files.values())


def reopen_logs() -> None:
    """Continues in new files after the log files were renamed (logrotate)."""
    for descriptor, path in _files.items():
        try:
            _reopen(descriptor, path)
        except OSError as error:
            log.error("%s can't be opened again: %s", path, error.strerror)


def _reopen(descriptor: int, path: str) -> None:
    new = open_log(path)
    os.dup2(new, descriptor, inheritable=descriptor in STANDARD_OUTPUTS)
    os.close(new)


def rotate(path: str, backups_max: int) -> None:
    """Renames a log to PATH.1, and each older one to the next number. Raises OSError."""
    for number in range(backups_max, 1, -1):
        with suppress(FileNotFoundError):
            os.replace(f"{path}.{number - 1}", f"{path}.{number}")
    if backups_max:
        os.replace(path, f"{path}.1")
    else:
        os.unlink(path)


def open_log(path: str) -> int:
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o644)


def _path_of(descriptor: int) -> str | None:
    """Returns the regular file that a descriptor refers to; None for a terminal, a pipe and so
    on."""
    try:
        status = os.fstat(descriptor)
        path = os.readlink(f"/proc/self/fd/{descriptor}")
        found = S_ISREG(status.st_mode) and os.path.samestat(os.stat(path), status)
    except OSError:
        return None
    return path if found else None


# --- the prefixes from which systemd's journal reads the priority of a line ---

LINE_BYTES_MAX = 48_000
"""The journal splits lines at 48 KiB, and would read a prefix at the start of the remainder."""
CHARACTER_BYTES_MAX = 6
"""The length of an escaped surrogate, which exceeds that of any character in UTF-8."""
PRIORITIES = ((50, 2), (40, 3), (30, 4), (20, 6))
"""Pairs of a level of Python and a priority of syslog."""
DEBUG = 7


def with_priority(text: str, level: int) -> str:
    """Prefixes every piece that the journal takes for a line, so that no part of `text` can choose
    its own priority."""
    priority = next((priority for least, priority in PRIORITIES if level >= least), DEBUG)
    pieces = []
    for line in text.replace("\0", "\\x00").split("\n"):
        step = LINE_BYTES_MAX if line.isascii() else LINE_BYTES_MAX // CHARACTER_BYTES_MAX
        pieces += [line[start : start + step] for start in range(0, len(line) or 1, step)]
    return "\n".join(f"<{priority}>{piece}" for piece in pieces)
