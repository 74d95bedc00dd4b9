"""Core. Decides whether, when and where a failed WebHDFS request is sent again."""

from __future__ import annotations

from typing import NamedTuple

from hdfsd.base.config.http.webhdfs_client import WebHdfsClientSettings
from hdfsd.base.errors import (
    HdfsdError,
    LinkError,
    ObserverRetryOnActive,
    RetriableError,
    SafeModeFault,
    StandbyError,
)


class DataNodeFailed(HdfsdError):
    """The server to which a request was redirected could not be reached, or broke off."""


def is_repeatable(method: str, operation: str) -> bool:
    """Returns whether a request may be sent again although it may have taken effect. A request has
    no id, so a second change could undo what another client has done since the first (P4)."""
    return method == "GET" or operation == "RENEWDELEGATIONTOKEN"


class Retry(NamedTuple):
    delay_ms: int
    at_next_server: bool = False


class Retries:
    """The attempts of one request."""

    def __init__(self, settings: WebHdfsClientSettings) -> None:
        self._settings = settings
        self._failovers = self._repeats = 0
        self._outage_waits = (ms for ms, count in settings.outage_waits for _ in range(count))

    def after(self, error: HdfsdError) -> Retry | None:
        """Returns the next attempt after an error, or None if the error is final."""
        settings = self._settings
        if isinstance(error, RetriableError | DataNodeFailed):
            self._repeats += 1
            if self._repeats > settings.retries_max:
                return None
            is_busy = isinstance(error, RetriableError)
            return Retry(self._delay_ms(self._repeats - 1 if is_busy else 0))
        if len(settings.servers) == 1:
            is_outage = isinstance(error, LinkError | SafeModeFault)
            delay_ms = next(self._outage_waits, None) if is_outage else None
            return None if delay_ms is None else Retry(delay_ms)
        if not isinstance(error, LinkError | StandbyError | ObserverRetryOnActive):
            return None
        self._failovers += 1
        if self._failovers > settings.failovers_max:
            return None
        # Each NameNode is asked once before the first wait.
        waits = self._failovers - len(settings.servers)
        return Retry(0 if waits < 0 else self._delay_ms(waits), at_next_server=True)

    def _delay_ms(self, earlier_waits: int) -> int:
        return min(self._settings.delay_ms << min(earlier_waits, 30), self._settings.delay_max_ms)
