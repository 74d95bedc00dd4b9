"""Core. The balancer's plan: how many bytes should go from which storage group to which.

Groups are compared with the average usage of their storage type. The amounts are those of Hadoop's
Balancer, but the fullest and the emptiest groups are paired first.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.storage_policies import MOVABLE_TYPES
from hdfsd.tools.balancing.cluster_view import Group, GroupId, Move

FORECAST_STEPS = 20
"""The number of iterations in which a forecast serves the group that is furthest off."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Goal:
    """The options that say which DataNodes take part, and how even they must become."""

    threshold_percent: float = 10.0
    by_pool: bool = False
    included: frozenset[str] = frozenset()
    excluded: frozenset[str] = frozenset()
    sources: frozenset[str] = frozenset()
    excluded_sources: frozenset[str] = frozenset()
    targets: frozenset[str] = frozenset()
    excluded_targets: frozenset[str] = frozenset()
    over_utilized_max: int | None = None
    """The number of groups above the threshold that give in one iteration, the fullest first."""

    def takes_part(self, group: Group) -> bool:
        is_movable = group.storage_type in MOVABLE_TYPES and group.capacity > 0
        return is_movable and _is_chosen(group, self.included, self.excluded)

    def may_give(self, group: Group) -> bool:
        return _is_chosen(group, self.sources, self.excluded_sources)

    def may_take(self, group: Group) -> bool:
        return _is_chosen(group, self.targets, self.excluded_targets)


def _is_chosen(group: Group, included: frozenset[str], excluded: frozenset[str]) -> bool:
    names = names_of(group.node)
    return (not included or not names.isdisjoint(included)) and names.isdisjoint(excluded)


def names_of(node: hdfs.DatanodeInfoProto) -> set[str]:
    """Returns the names by which a list of hosts can mean a DataNode, in lower case."""
    hosts = {node.id.ipAddr, node.id.hostName.lower()}
    return hosts | {f"{host}:{node.id.xferPort}" for host in hosts}


@dataclass(frozen=True, slots=True)
class Transfer:
    source: Group
    target: Group
    size_bytes: int


@dataclass(frozen=True, slots=True)
class Plan:
    bytes_left: int
    """The bytes beyond the threshold. The cluster is balanced if there are none."""
    transfers: Sequence[Transfer]
    over_utilized: int = 0
    """The number of groups above the threshold that may give."""
    under_utilized: int = 0


@dataclass(slots=True)
class _Share:
    """The distance of a group from the average, and the bytes that it can still give or take."""

    group: Group
    offset_percent: float
    beyond_bytes: int
    open_bytes: int


def plan(
    groups: Iterable[Group],
    goal: Goal,
    group_bytes_max: int,
    avoided: Collection[tuple[GroupId, GroupId]] = (),
) -> Plan:
    """Plans one iteration, without the `avoided` pairs of a source and a target."""
    shares = sorted(_shares(groups, goal, group_bytes_max), key=lambda s: -abs(s.offset_percent))
    over = [s for s in shares if s.offset_percent > 0 and s.beyond_bytes]
    above = [s for s in shares if s.offset_percent > 0 and not s.beyond_bytes]
    under = [s for s in shares if s.offset_percent <= 0 and s.beyond_bytes]
    below = [s for s in shares if s.offset_percent <= 0 and not s.beyond_bytes]
    giving = over[: goal.over_utilized_max]
    transfers = [
        transfer
        for sources, targets in ((giving, under), (giving, below), (above, under))
        for within_racks in (True, False)
        for transfer in _paired(sources, targets, within_racks, avoided)
    ]
    bytes_left = max(sum(share.beyond_bytes for share in side) for side in (over, under))
    return Plan(bytes_left, transfers, len(giving), len(under))


def _shares(groups: Iterable[Group], goal: Goal, group_bytes_max: int) -> Iterator[_Share]:
    by_type: defaultdict[int, list[Group]] = defaultdict(list)
    for group in filter(goal.takes_part, groups):
        by_type[group.storage_type].append(group)
    for alike in by_type.values():
        average = 100 * sum(one.used for one in alike) / sum(one.capacity for one in alike)
        for group in alike:
            offset = group.percent - average
            if not (goal.may_give(group) if offset > 0 else goal.may_take(group)):
                continue
            beyond = max(0, int((abs(offset) - goal.threshold_percent) * group.capacity / 100))
            amount = min(int(abs(offset) * group.capacity / 100), group_bytes_max)
            yield _Share(
                group, offset, beyond, amount if offset > 0 else min(amount, group.remaining)
            )


def _paired(
    sources: Sequence[_Share],
    targets: Sequence[_Share],
    within_racks: bool,
    avoided: Collection[tuple[GroupId, GroupId]],
) -> Iterator[Transfer]:
    def kind(share: _Share) -> tuple[int, str]:
        return share.group.storage_type, share.group.rack if within_racks else ""

    queues: defaultdict[tuple[int, str], deque[_Share]] = defaultdict(deque)
    for target in targets:
        queues[kind(target)].append(target)
    for source in sources:
        queue = queues[kind(source)]
        while queue and queue[0].open_bytes <= 0:
            queue.popleft()
        for target in queue:
            if not source.open_bytes:
                break
            size = min(source.open_bytes, target.open_bytes)
            if size > 0 and (source.group.id, target.group.id) not in avoided:
                source.open_bytes -= size
                target.open_bytes -= size
                yield Transfer(source.group, target.group, size)


def evens_out(move: Move) -> bool:
    """Returns whether a move brings the usage of its groups closer together. A block that is too
    large for that would be moved back and forth."""
    source, target, size = move.source, move.target, move.replica.size_bytes
    step_percent = 100 * size * (1 / source.capacity + 1 / target.capacity)
    return step_percent < 2 * (source.percent - target.percent)


@dataclass(frozen=True, slots=True)
class Forecast:
    """The result of all iterations, if every group has enough blocks that may move."""

    transfers: Sequence[Transfer]
    serial_bytes: int
    """The bytes that pass through the busiest DataNode of each iteration, added up. They decide how
    long the balancer takes at a bandwidth limit."""
    percent_after: dict[Group, float]

    @property
    def size_bytes(self) -> int:
        return sum(transfer.size_bytes for transfer in self.transfers)


def forecast(groups: Iterable[Group], goal: Goal, group_bytes_max: int) -> Forecast:
    """Plays the iterations through on copies of the groups. Large amounts take larger steps than
    real iterations do, so that the work is bounded."""
    originals = {replace(group): group for group in groups}
    furthest = max((s.beyond_bytes for s in _shares(originals, goal, 0)), default=0)
    step_bytes = max(group_bytes_max, furthest // FORECAST_STEPS)
    totals: Counter[tuple[Group, Group]] = Counter()
    serial_bytes = 0
    for _ in range(5 * FORECAST_STEPS):
        transfers = plan(originals, goal, step_bytes).transfers
        if not transfers:
            break
        traffic: Counter[str] = Counter()
        for one in transfers:
            one.source.add(-one.size_bytes)
            one.target.add(one.size_bytes)
            totals[originals[one.source], originals[one.target]] += one.size_bytes
            traffic.update(dict.fromkeys((one.source.uuid, one.target.uuid), one.size_bytes))
        serial_bytes += max(traffic.values())
    return Forecast(
        [Transfer(*pair, size) for pair, size in totals.items()],
        serial_bytes,
        {group: copy.percent for copy, group in originals.items()},
    )


class RecentMoves:
    """The moves that the DataNodes' reports may not show yet.

    Hadoop's balancer sleeps after each iteration until the reports are up to date. This class makes
    that unnecessary: the true usage of a group lies between its report and its report plus the
    recent moves, and within those bounds the balancer's own count is right.
    """

    def __init__(self, window_ms: int) -> None:
        self._window_ms = window_ms
        self._moves: deque[tuple[int, GroupId, GroupId, int]] = deque()
        self._counted: dict[GroupId, Group] = {}

    def add(self, move: Move, now_ms: int) -> None:
        self._expire(now_ms)
        self._moves.append((now_ms, move.source.id, move.target.id, move.replica.size_bytes))

    def _expire(self, now_ms: int) -> None:
        while self._moves and self._moves[0][0] < now_ms - self._window_ms:
            self._moves.popleft()

    def correct(self, reported: Iterable[Group], now_ms: int) -> None:
        """Adds the moves that new reports lack to their groups. The caller goes on counting its
        moves in these groups."""
        self._expire(now_ms)
        lost: Counter[GroupId] = Counter()
        gained: Counter[GroupId] = Counter()
        for _, source, target, size in self._moves:
            lost[source] += size
            gained[target] += size
        for group in reported:
            if (counted := self._counted.get(group.id)) is not None:
                group.add(min(max(counted.used - group.used, -lost[group.id]), gained[group.id]))
            self._counted[group.id] = group
