"""Adapter. TLS contexts that follow their key stores, by the rule of `base.last_good`.

When a store has changed, new connections use its new content. If that can't be used, the former
content stays in use, and the error is logged.
"""

from __future__ import annotations

import asyncio
import logging
import math
import os
import ssl
import time
from collections.abc import Callable, Iterable
from concurrent.futures import Future, wait
from contextlib import suppress
from typing import Any

from hdfsd.base.config.protection.tls import KeyFile
from hdfsd.base.errors import ConfigError
from hdfsd.base.last_good import Fetched
from hdfsd.io.renewals import Renewed

log = logging.getLogger(__name__)

SERVICE = "key store"
READ_S = 0.2
"""How long a client waits for a due look at its stores. A client that rarely connects would
otherwise always begin with outdated certificates."""


class RenewedStores:
    """The context that `make` builds from the newest usable content of some files."""

    def __init__(
        self, make: Callable[[], ssl.SSLContext], files: Iterable[KeyFile | None], reload_ms: int
    ) -> None:
        """Calls `make` at once; its exceptions propagate. With a `reload_ms` of 0 or less, the
        files are read only once."""
        self._make = make
        self._paths = [file.path for file in files if file is not None]
        self.reload_ms = reload_ms if reload_ms > 0 else math.inf
        self._marks = self._look()
        self.context = make()
        self._error: ConfigError | None = None
        """The reason why the files, as they were last seen, can't be used."""
        self._renewed: Renewed[None, None] = Renewed(SERVICE, self._fetch)

    def renew(self) -> Future[None] | None:
        """Starts a look at the files if one is due, and returns the one that is running."""
        return None if self.reload_ms == math.inf else self._renewed.renew(None)[0]

    def newest(self) -> ssl.SSLContext:
        """Returns the context for a client's new connection. This may block for READ_S."""
        if (look := self.renew()) is not None and not self._renewed.health().reason:
            wait((look,), READ_S)
        return self.context

    def _fetch(self, _: None) -> Fetched[None]:
        # A failed attempt is repeated, because a correction of owner or mode leaves no mark.
        if (marks := self._look()) != self._marks or self._error is not None:
            try:
                self.context, self._error = self._make(), None
                log.info("TLS uses the new content of %s", ", ".join(self._paths))
            except ConfigError as error:
                if marks != self._marks:
                    log.error("TLS keeps the former certificates: %s", error)
                self._error = error
                raise
            finally:
                self._marks = marks
        return Fetched(None, self.reload_ms, self.valid_ms())

    def valid_ms(self) -> float:
        """Returns the time until the context's own certificate expires."""
        end = getattr(self.context, "certificate_end", None)
        return math.inf if end is None else float(end.timestamp() - time.time()) * 1000

    def _look(self) -> dict[str, tuple[int, int, int]]:
        found = {}
        for path in self._paths:
            with suppress(OSError):
                status = os.stat(path)
                found[path] = status.st_ino, status.st_mtime_ns, status.st_size
        return found


class CurrentContext(ssl.SSLContext):
    """A TLS context that starts each connection with the newest certificates."""

    stores: RenewedStores

    def wrap_bio(self, *arguments: Any, **options: Any) -> ssl.SSLObject:
        # This runs in an event loop, so only a client with an expired certificate waits.
        if self.protocol == ssl.PROTOCOL_TLS_CLIENT and self.stores.valid_ms() <= 0:
            self.stores.newest()
        self.stores.renew()
        return self.stores.context.wrap_bio(*arguments, **options)

    def wrap_socket(self, *arguments: Any, **options: Any) -> ssl.SSLSocket:
        return self.stores.newest().wrap_socket(*arguments, **options)

    def certificate_end_ms(self) -> int:
        """Returns when the certificate in use expires, in milliseconds since 1970."""
        context: Any = self.stores.context
        return int(context.certificate_end.timestamp()) * 1000

    async def follow_stores(self) -> None:
        """Looks at the stores while there are no connections too, until it is cancelled."""
        while self.stores.reload_ms < math.inf:
            await asyncio.sleep(self.stores.reload_ms / 1000)
            self.stores.renew()
