"""Data. JMX beans as the daemons offer them: a name, and a function that reads the attributes."""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from hdfsd import HADOOP_VERSION, __version__
from hdfsd.daemons.web.metrics.object_names import MalformedName, NamePattern

Attributes = Mapping[str, Any]
Work = Generator[None, None, Attributes]
"""A generator that collects a bean's attributes in steps of a few milliseconds."""
VERSIONS: Attributes = {
    "Version": f"{HADOOP_VERSION}, hdfsd {__version__}",
    "SoftwareVersion": HADOOP_VERSION,
}
"""The version attributes. Monitoring checks expect Hadoop's version number, in `Version` before the
first comma."""


@dataclass(frozen=True, slots=True)
class Bean:
    """A bean whose attributes are read only for requests that select it."""

    name: str
    """The object name, such as `Hadoop:service=NameNode,name=FSNamesystem`."""
    read: Callable[[], Attributes | Work]
    record: str = ""
    """The name of the record in /prom. A bean without a record appears only in /jmx."""
    counters: frozenset[str] = frozenset()
    """The attributes that only grow. Attributes that end in NumOps need not be listed."""
    key: NamePattern = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "key", _key_of(self.name))


def _key_of(name: str) -> NamePattern:
    """Parses a bean's name leniently: a path or an id in it may have characters that Java does not
    allow."""
    try:
        return NamePattern.parse(name)
    except MalformedName:
        domain, _, rest = name.partition(":")
        return NamePattern(domain, {"name": rest}, text=name)


Source = Callable[[], Sequence[Bean | Attributes]]
"""A function that returns a daemon's current beans. A mapping is a finished bean, with its name as
`name`."""


def bean_of(one: Bean | Attributes) -> Bean:
    if isinstance(one, Bean):
        return one
    return Bean(one["name"], lambda: {key: one[key] for key in one if key != "name"})


class Once[T]:
    """A stepwise computation that runs only once, although several beans of a request need its
    result."""

    def __init__(self, begin: Callable[[], Generator[None, None, T]]) -> None:
        self._begin = begin
        self._results: list[T] = []

    def get(self) -> Generator[None, None, T]:
        if not self._results:
            self._results.append((yield from self._begin()))
        return self._results[0]
