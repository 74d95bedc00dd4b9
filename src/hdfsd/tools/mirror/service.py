"""Adapter. Runs the rounds of a mirror for as long as the process lives, and serves its metrics."""

from __future__ import annotations

import logging
import time
from contextlib import suppress
from typing import NoReturn

from prometheus_client import CollectorRegistry, Counter, Gauge, start_http_server

from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.base.ids import Address
from hdfsd.tools.copying.tally import APPEND, COPY, DELETE, RENAME, reason_of
from hdfsd.tools.mirror.lock import NotLocked
from hdfsd.tools.mirror.rounds import Rounds
from hdfsd.tools.mirror.state import NeedsOperator
from hdfsd.tools.mirror.target import Target, now_ms

log = logging.getLogger(__name__)

PROBLEM_CHARACTERS_MAX = 1000
"""The length at which a stored message is cut, because an extended attribute is small."""


class Service:
    def __init__(self, rounds: Rounds, target: Target) -> None:
        self._rounds, self._target = rounds, target
        self._registry = registry = CollectorRegistry()

        def counter(name: str, meaning: str) -> Counter:
            family = Counter(f"hdfsd_mirror_{name}", meaning, ["target"], registry=registry)
            return family.labels(str(target.place))

        self._finished = counter("rounds", "Finished rounds, with or without changes.")
        self._failed = counter("failed_rounds", "Attempts at a round that have failed.")
        self._written = counter("written_bytes", "Bytes that finished rounds have copied.")
        meaning = "The age of the newest state of the source that the target has completely."
        lag = Gauge("hdfsd_mirror_lag_seconds", meaning, ["target"], registry=registry)
        lag.labels(str(target.place)).set_function(lambda: target.state.lag_s(now_ms()))

    def serve_metrics(self, address: Address) -> None:
        try:
            start_http_server(address.port, address.host, self._registry)
        except OSError as error:
            raise ConfigError(f"--metrics {address}: {error.strerror}") from None

    def catch_up(self) -> None:
        """Brings the target to the source's present state. Raises HdfsdError."""
        if self._target.state.pending:
            self._run_round()
        self._run_round(compares_all=True)

    def run(self, interval_s: float) -> NoReturn:
        """Starts a round at each interval. Raises NeedsOperator or NotLocked."""
        while True:
            next_s = time.monotonic() + interval_s
            try:
                self._run_round()
            except NeedsOperator, NotLocked:
                raise
            except HdfsdError as error:
                log.warning("the round will be continued after: %s", one_line(reason_of(error)))
            time.sleep(max(0, next_s - time.monotonic()))

    def _run_round(self, *, compares_all: bool = False) -> None:
        try:
            tally = self._rounds.run_one(compares_all=compares_all)
        except HdfsdError as error:
            self._failed.inc()
            with suppress(HdfsdError):
                self._target.reload()
                self._target.save(problem=reason_of(error)[:PROBLEM_CHARACTERS_MAX])
            raise
        self._finished.inc()
        if tally is not None:
            self._written.inc(tally.written_bytes)
            log.info(
                "%s is complete: %d copied, %d appended to, %d renamed, %d deleted; %d bytes",
                self._target.state.last,
                *(tally.events[event] for event in (COPY, APPEND, RENAME, DELETE)),
                tally.written_bytes,
            )
