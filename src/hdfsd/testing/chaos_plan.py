"""Core. Draws the faults of a chaos run. The same seed and cluster size give the same faults."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.errors import ConfigError
from hdfsd.testing.injection.records import INJECTED, Kind

ACTIVE = "active"
"""The target that stands for the NameNode that is active when the fault begins."""
VISIBLE = frozenset((Kind.SAFE_MODE, Kind.EXPIRE_LEASE))
"""The kinds that make correct clients fail. They are drawn only if the test names them."""
METHODS = ("mkdirs", "create", "addBlock", "complete", "rename2", "delete", "getFileInfo")
DELAYS_S = (0.01, 0.05, 0.2)


class Draws(Protocol):
    """The part of random.Random that is needed here."""

    def choice[T](self, options: Sequence[T], /) -> T: ...
    def random(self) -> float: ...


@dataclass(frozen=True, slots=True)
class Step:
    kind: Kind
    target: str
    """The id of a daemon, ACTIVE, or "" if the kind needs no daemon."""
    length: float
    """The duration of the fault relative to the usual one, from 0.5 to 1.5."""
    method: str
    delay_s: float
    position: float
    """A number from 0 to 1 that selects among the files that exist at that time."""


def targets_by_kind(
    daemons: Mapping[str, Sequence[str]], kinds: Collection[str] | None, *, can_inject: bool
) -> dict[Kind, Sequence[str]]:
    """Returns the targets that the cluster can do without, for each kind that is to be drawn.
    `daemons` has the ids by role. Raises ConfigError for a named kind that is impossible."""
    datanodes = daemons["datanode"] if len(daemons["datanode"]) > 1 else ()
    journalnodes = daemons["journalnode"] if len(daemons["journalnode"]) > 1 else ()
    # The active NameNode matters most, so it is drawn as often as all DataNodes together.
    actives = [ACTIVE] * max(1, len(datanodes))
    anyone = [*actives, *daemons["namenode"], *datanodes, *journalnodes]
    targets: dict[Kind, Sequence[str]] = dict.fromkeys(Kind, ("",))
    targets |= dict.fromkeys((Kind.KILL, Kind.STOP), (*anyone, *daemons["zkfc"]))
    targets |= dict.fromkeys((Kind.FREEZE, Kind.PARTITION, Kind.DELAY), anyone)
    targets |= dict.fromkeys((Kind.DROP_REPLIES, Kind.FAIL_CALLS), (ACTIVE,))
    targets |= dict.fromkeys((Kind.FILL_VOLUME, Kind.FAIL_VOLUME), datanodes)
    targets |= dict.fromkeys((Kind.CORRUPT_REPLICA, Kind.LOSE_REPLICA), datanodes)
    possible = {k: t for k, t in targets.items() if t and (can_inject or k not in INJECTED)}
    if kinds is None:
        return {kind: found for kind, found in possible.items() if kind not in VISIBLE}
    if not kinds or any(name not in possible for name in kinds):
        raise ConfigError(
            f"the kinds {sorted(kinds)} are not all possible in this cluster; choose among"
            f" {', '.join(possible)}, or start it with more DataNodes or with faults"
        )
    return {kind: found for kind, found in possible.items() if kind in kinds}


def steps(draws: Draws, targets: Mapping[Kind, Sequence[str]]) -> Iterator[Step]:
    while True:
        kind = draws.choice(list(targets))
        yield Step(
            kind,
            target=draws.choice(targets[kind]),
            length=0.5 + draws.random(),
            method=draws.choice(METHODS),
            delay_s=draws.choice(DELAYS_S),
            position=draws.random(),
        )
