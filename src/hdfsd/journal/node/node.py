"""Driver. The journals of one JournalNode by id; it can serve any number of nameservices."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from urllib.parse import parse_qs, urlsplit

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import CorruptData, InconsistentStorage
from hdfsd.base.ids import Address
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpClient
from hdfsd.journal.editlog.segment import PREALLOCATION_BYTES
from hdfsd.journal.node import layout
from hdfsd.journal.node.cache import EditsCache, SharedLimit
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.node.store import JournalStore
from hdfsd.journal.rules.members import SOURCE_PARAMETER

log = logging.getLogger(__name__)

EDIT_CACHE_BYTES = 8 << 20
"""The default of dfs.journalnode.edit-cache-size.bytes: about 40,000 transactions per journal."""
EDIT_CACHE_KEPT_BYTES = 1 << 20
"""The size that a cache of the default capacity shrinks to while its tailers keep up."""
EDIT_CACHES_BYTES = 2 * EDIT_CACHE_BYTES
"""The limit for all caches together. It does not apply if the configured size of a cache is above
the default."""


class JournalNode:
    """The journals of a JournalNode, created on demand. A journal without a directory is not
    kept."""

    def __init__(
        self,
        edits_dir_of: Callable[[str], str],
        *,
        disk: Disk,
        http: HttpClient,
        clock: Clock,
        cache_bytes: int | None = EDIT_CACHE_BYTES,
        directory_mode: int = 0o700,
        fetch_timeout_ms: int = 60_000,
        fetch_bandwidth: int = 0,
        sizes: Sizes = ORDINARY,
    ) -> None:
        """Creates a node. `edits_dir_of` returns the base directory of a journal id. If
        `cache_bytes` is None, tailing over RPC is off."""
        self.sizes = sizes
        self.rpc_address = Address("", 0)
        self.http_address = Address("", 0)
        self.started_wall_ms = clock.wall_ms()
        self.preallocation_bytes = PREALLOCATION_BYTES
        """Files of open segments grow in steps of this size."""
        self.is_own_host: Callable[[str], bool] = lambda host: host == self.http_address.host
        self.is_own_address: Callable[[Address], bool] = lambda node: node == self.rpc_address
        self.configured: Mapping[str, tuple[Address, ...]] = {}
        """The JournalNodes that the site file names, by journal id."""
        self.declared_sizes: Mapping[str, int] = {}
        """The number of JournalNodes that the site file states or lists, by journal id."""
        self.identity = ""
        """A name that no other JournalNode has, and that a restart does not change (N3)."""
        self.process_name: Callable[[], str] = lambda: f"{self.rpc_address} {self.started_wall_ms}"
        """A function that returns a name that no other JournalNode process has (M7)."""
        self.check_disk: Callable[[str], None] = lambda base: None
        """A function that raises StorageError if a directory of journals must not get a new
        journal."""
        self._edits_dir_of = edits_dir_of
        self._disk = disk
        self._http = http
        self._clock = clock
        self._cache_bytes = cache_bytes
        self._shared_cache_limit = SharedLimit(EDIT_CACHES_BYTES)
        self._directory_mode = directory_mode
        self._fetch_timeout_ms = fetch_timeout_ms
        self._fetch_bandwidth = fetch_bandwidth
        self.on_gap: dict[str, Callable[[], None]] = {}
        """The function that wakes the syncer of each journal."""
        self._journals: dict[str, HostedJournal] = {}

    @property
    def http_url(self) -> str:
        """The value of `fromURL`: clients use its scheme and port with our RPC host."""
        return url_of(self.http_address)

    async def open_all(self, edits_dirs: tuple[str, ...]) -> None:
        """Opens every journal in these directories. Raises StorageError if one is locked.

        A damaged journal does not stop the others; requests to it fail with the cause.
        """
        for base in edits_dirs:
            self._disk.make_dirs(base, self._directory_mode)
            for name in self._disk.list(base):
                if name.startswith(".") or name == "lost+found" or self._edits_dir_of(name) != base:
                    continue
                if not self._disk.is_dir(f"{base}/{name}"):
                    continue
                with suppress(CorruptData, InconsistentStorage):
                    await self.journal(name).open()

    def journal(self, journal_id: str) -> HostedJournal:
        """Returns the journal of an id, open or not. Raises IllegalArgument for a bad id."""
        known = self._journals.get(journal_id)
        if known is not None:
            return known
        layout.check_journal_id(journal_id)
        cache = self._new_cache()
        root = f"{self._edits_dir_of(journal_id)}/{journal_id}"
        store = JournalStore(
            root,
            disk=self._disk,
            http=self._http,
            clock=self._clock,
            directory_mode=self._directory_mode,
            fetch_timeout_ms=self._fetch_timeout_ms,
            preallocation_bytes=self.preallocation_bytes,
            sizes=self.sizes,
            fetch_bandwidth=self._fetch_bandwidth,
        )
        store.check_disk = partial(self.check_disk, self._edits_dir_of(journal_id))
        journal = HostedJournal(journal_id, store, cache=cache)
        journal.identity = self.identity
        journal.is_own_url = self._is_own_url
        journal.on_gap = partial(self._wake_syncer, journal_id)
        store.configured = frozenset(self.configured.get(journal_id, ()))
        store.declared_size = self.declared_sizes.get(journal_id, 0)
        if self._disk.is_dir(root):
            self._journals[journal_id] = journal
        return journal

    def _wake_syncer(self, journal_id: str) -> None:
        if (wake := self.on_gap.get(journal_id)) is not None:
            wake()

    def _new_cache(self) -> EditsCache | None:
        if self._cache_bytes is None:
            return None
        shared = self._cache_bytes <= EDIT_CACHE_BYTES
        limit = self._shared_cache_limit if shared else None
        kept_bytes = EDIT_CACHE_KEPT_BYTES if self._cache_bytes == EDIT_CACHE_BYTES else None
        return EditsCache(self._cache_bytes, limit, kept_bytes=kept_bytes)

    def _is_own_url(self, url: str) -> bool:
        parts = urlsplit(url)
        if self.identity and (source := parse_qs(parts.query).get(SOURCE_PARAMETER)):
            return source == [self.identity]
        try:
            port = parts.port
        except ValueError:
            return False
        return port == self.http_address.port and self.is_own_host(parts.hostname or "")

    def keep(self, journal: HostedJournal) -> HostedJournal:
        """Registers the journal under its id, because it is about to get a directory."""
        return self._journals.setdefault(journal.journal_id, journal)

    def journals(self) -> Mapping[str, HostedJournal]:
        """Returns the registered journals by id."""
        return dict(sorted(self._journals.items()))

    async def close(self) -> None:
        for journal in self._journals.values():
            await journal.close()
        self._journals.clear()
