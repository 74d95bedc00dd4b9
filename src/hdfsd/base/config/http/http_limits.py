"""Data. The limits of the HTTP servers of all daemons."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpLimits:
    idle_ms: int = setting("hadoop.http.idle_timeout.ms")
    """A connection on which nothing moves for this long is closed."""
    header_bytes_max: int = setting("hadoop.http.max.request.header.size")
    """The longest request line, and the longest header."""
    backlog: int = setting("hadoop.http.socket.backlog.size")
    """The number of connections that the system accepts while the daemon is busy."""
    connections_max: int = 50_000
    """Above this number, the connection that has been idle longest is closed. The server also uses
    at most half of the descriptors that the process may open."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> HttpLimits:
        return cls(**keyed_values(cls, conf))


DEFAULT_LIMITS = HttpLimits.from_configuration(Configuration.defaults())
