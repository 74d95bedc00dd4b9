"""Adapter. The clusters that this process uses, and their names."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from itertools import chain, count
from pathlib import Path
from weakref import WeakKeyDictionary, WeakSet

RUNNING: WeakKeyDictionary[object, Path] = WeakKeyDictionary()
"""The directory of each cluster between its start and its stop."""


class Names:
    """The names of this process's clusters. Those that one test uses must differ, or a copy between
    their URLs would land in its source."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._names: WeakKeyDictionary[object, str] = WeakKeyDictionary()
        self._earlier: WeakSet[object] = WeakSet()
        self._fixtures: Mapping[str, object] = {}

    def begin_test(self, fixtures: Mapping[str, object]) -> None:
        """Ignores the clusters of earlier tests, unless pytest adds them to `fixtures`."""
        with self._lock:
            self._earlier, self._fixtures = WeakSet(self._names), fixtures

    def choose(self, cluster: object, default: str) -> str:
        """Returns the cluster's name. A new cluster gets `default`, with a number if necessary."""
        with self._lock:
            fixtures = set(map(id, self._fixtures.values()))
            used = {
                name
                for other, name in self._names.items()
                if other not in self._earlier or id(other) in fixtures
            }
            names = chain([default], (f"{default}-{number}" for number in count(2)))
            return self._names.setdefault(cluster, next(name for name in names if name not in used))

    def repeated(self) -> set[str]:
        """Returns the names that several of the test's fixtures have."""
        with self._lock:
            fixtures = set(map(id, self._fixtures.values()))
            names = [name for cluster, name in self._names.items() if id(cluster) in fixtures]
        return {name for name in names if names.count(name) > 1}

    def hold(self, cluster: object, name: str) -> None:
        with self._lock:
            self._names[cluster] = name

    def release(self, cluster: object) -> None:
        with self._lock:
            self._names.pop(cluster, None)


NAMES = Names()
