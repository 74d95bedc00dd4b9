"""Data. The `ipc.*` settings of one RPC server: its call queue, connections and slow calls.

The keys of the call queue contain the server's port. Six of them also have a form without a port,
which applies to every server. Source: Hadoop's Server, CallQueueManager and DecayRpcScheduler.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.config.keys import PORT_NUMBER
from hdfsd.base.units import parse_duration_ms
from hdfsd.protocol.wire.framing import FRAME_BYTES_MAX

LEVELS_MAX = 32
_PACKAGE = "org.apache.hadoop.ipc."
FAIR_QUEUE, PLAIN_QUEUE = f"{_PACKAGE}FairCallQueue", "java.util.concurrent.LinkedBlockingQueue"
DECAY_SCHEDULER, NO_SCHEDULER = f"{_PACKAGE}DecayRpcScheduler", f"{_PACKAGE}DefaultRpcScheduler"
TIME_COST, CALL_COST = f"{_PACKAGE}WeightedTimeCostProvider", f"{_PACKAGE}DefaultCostProvider"
BY_USER = f"{_PACKAGE}UserIdentityProvider"
_HANDLERS_KEYS = (
    "dfs.datanode.handler.count",
    "dfs.namenode.handler.count",
    "dfs.namenode.service.handler.count",
)
_OTHER_NAMES: Mapping[str, str] = {
    "ipc.[port_number].backoff.enable": "ipc.backoff.enable",
    "ipc.[port_number].callqueue.impl": "ipc.callqueue.impl",
    "ipc.[port_number].callqueue.overflow.trigger.failover": (
        "ipc.callqueue.overflow.trigger.failover"
    ),
    "ipc.[port_number].cost-provider.impl": "ipc.cost-provider.impl",
    "ipc.[port_number].identity-provider.impl": "ipc.identity-provider.impl",
    "ipc.[port_number].scheduler.impl": "ipc.scheduler.impl",
    "ipc.[port_number].scheduler.priority.levels": (
        "ipc.[port_number].faircallqueue.priority-levels"
    ),
    "ipc.[port_number].decay-scheduler.decay-factor": (
        "ipc.[port_number].faircallqueue.decay-scheduler.decay-factor"
    ),
    "ipc.[port_number].decay-scheduler.period-ms": (
        "ipc.[port_number].faircallqueue.decay-scheduler.period-ms"
    ),
    "ipc.[port_number].decay-scheduler.thresholds": (
        "ipc.[port_number].faircallqueue.decay-scheduler.thresholds"
    ),
}
"""The key that applies if a key is not set: its form without a port, or its former name."""


@dataclass(frozen=True, slots=True)
class ServerLimits:
    frame_bytes_max: int = FRAME_BYTES_MAX
    """ipc.maximum.data.length"""
    unanswered_max: int = 1024
    """The number of unanswered calls at which a connection stops reading."""
    output_bytes_max: int = 1 << 20
    """The size of the collected replies at which they are written before the batch is complete."""
    batch_ms: int = 50
    """How long the calls that arrived together on one connection may run before other connections
    get their turn (P7)."""
    idle_ms: int = 20_000
    """Twice ipc.client.connection.maxidletime: a connection idle for this long may be closed."""
    idle_connections_min: int = 4000
    """ipc.client.idlethreshold: with fewer connections, idle ones stay open."""
    handlers_key: str = "dfs.namenode.handler.count"
    """The key with the number of Hadoop's handler threads, which sizes the call queue."""
    client_timeout_ms: int = 0
    """ipc.client.rpc-timeout.ms: the silence after which Java's client gives up, if positive."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerSettings:
    connections_max: int = setting("ipc.server.max.connections")
    """The number of connections from which further ones are closed; 0 for no limit."""
    client_idle_ms: int = setting("ipc.client.connection.maxidletime")
    client_timeout_ms: int = setting("ipc.client.rpc-timeout.ms")
    """The time after which Java's clients with this site's files give up; 0 or less for never."""
    idle_connections_min: int = setting("ipc.client.idlethreshold")
    logs_slow_calls: bool = setting("ipc.server.log.slow.rpc")
    slow_call_ms: int = setting("ipc.server.log.slow.rpc.threshold.ms")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> ServerSettings:
        return cls(**keyed_values(cls, conf))


@dataclass(frozen=True, slots=True, kw_only=True)
class DecaySettings:
    """The rules that turn the recent cost of a user's calls into a priority level."""

    thresholds: tuple[float, ...]
    """The share of all cost from which a user has level 1, level 2 and so on."""
    period_ms: int = 5_000
    factor: float = 0.5
    service_users: frozenset[str] = frozenset()
    time_weights: tuple[int, int] | None = None
    """The cost of a nanosecond of reading and of changing; None if every call costs 1."""
    response_limits_ms: tuple[int, ...] = ()
    """The response time of each level above which it and all later levels must back off."""
    top_users: int = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class QueueSettings:
    """The call queue of one port. Level 0 has the highest priority."""

    weights: tuple[int, ...]
    """The share of each level in the calls that are served."""
    capacities: tuple[int, ...]
    """The number of calls that may wait at each level."""
    backs_off: bool = False
    fails_over: bool = False
    """Whether clients that must back off are sent to another NameNode."""
    decay: DecaySettings | None = None
    """The scheduler's settings; None if all users have level 0."""


def queue_settings(conf: Configuration, port: int, handlers_key: str) -> QueueSettings | None:
    """Reads the call queue of a port, or returns None if calls are served as they arrive.
    `handlers_key` names the number of handlers, which decides the capacity. Raises ConfigError."""
    keys = _PortKeys(conf, port)
    is_fair = keys.choice("ipc.[port_number].callqueue.impl", PLAIN_QUEUE, FAIR_QUEUE) == FAIR_QUEUE
    scheduler_key = "ipc.[port_number].scheduler.impl"
    scheduler = keys.choice(scheduler_key, NO_SCHEDULER, DECAY_SCHEDULER)
    # As in Hadoop, FairCallQueue implies the decay scheduler unless another one is named.
    decays = scheduler == DECAY_SCHEDULER or (is_fair and not keys.is_set(scheduler_key))
    backs_off = conf.get_bool(keys.name("ipc.[port_number].backoff.enable"))
    if not (is_fair or decays or backs_off):
        return None
    levels = keys.number("ipc.[port_number].scheduler.priority.levels", 1, LEVELS_MAX)
    halving = tuple(1 << level for level in reversed(range(levels)))
    weights = keys.numbers("ipc.[port_number].faircallqueue.multiplexer.weights", levels) or halving
    shares = keys.numbers("ipc.[port_number].callqueue.capacity.weights", levels) or (1,) * levels
    capacity = keys.number(handlers_key, 1) * keys.number("ipc.server.handler.queue.size", 1)
    if not (is_fair and decays):
        weights = shares = (1,)
    capacities = [capacity // sum(shares) * share for share in shares]
    capacities[0] += capacity - sum(capacities)
    failover_key = "ipc.[port_number].callqueue.overflow.trigger.failover"
    return QueueSettings(
        weights=weights,
        capacities=tuple(capacities),
        backs_off=backs_off,
        fails_over=conf.get_bool(keys.name(failover_key)),
        decay=_decay_settings(conf, keys, levels) if decays else None,
    )


def _decay_settings(conf: Configuration, keys: _PortKeys, levels: int) -> DecaySettings:
    keys.choice("ipc.[port_number].identity-provider.impl", BY_USER)
    factor_key = keys.name("ipc.[port_number].decay-scheduler.decay-factor")
    if not 0 < (factor := conf.get_float(factor_key)) < 1:
        raise conf.bad_value(factor_key, "a number between 0 and 1")
    thresholds_key = "ipc.[port_number].decay-scheduler.thresholds"
    percents = keys.numbers(thresholds_key, levels - 1)
    if list(percents) != sorted(percents) or max(percents, default=0) > 100:
        raise conf.bad_value(keys.name(thresholds_key), "ascending percentages up to 100")
    halving = tuple(0.5**level for level in range(levels - 1, 0, -1))
    time_weights = None
    if keys.choice("ipc.[port_number].cost-provider.impl", CALL_COST, TIME_COST) == TIME_COST:
        time_weights = (
            keys.number("ipc.[port_number].weighted-cost.lockshared", 0),
            keys.number("ipc.[port_number].weighted-cost.lockexclusive", 0),
        )
    limits_ms: tuple[int, ...] = ()
    if conf.get_bool(keys.name("ipc.[port_number].decay-scheduler.backoff.responsetime.enable")):
        limits_ms = keys.numbers(
            "ipc.[port_number].decay-scheduler.backoff.responsetime.thresholds",
            levels,
            lambda text: parse_duration_ms(text, "ms"),
        ) or tuple(10_000 * (level + 1) for level in range(levels))
    service_users = conf.get_list(keys.name("ipc.[port_number].decay-scheduler.service-users"))
    return DecaySettings(
        thresholds=tuple(percent / 100 for percent in percents) or halving,
        period_ms=keys.number("ipc.[port_number].decay-scheduler.period-ms", 1),
        factor=factor,
        service_users=frozenset(service_users),
        time_weights=time_weights,
        response_limits_ms=limits_ms,
        top_users=keys.number("ipc.[port_number].decay-scheduler.metrics.top.user.count", 1),
    )


def check_server_keys(conf: Configuration) -> None:
    """Raises ConfigError for a value that an RPC server on any port could not use."""
    ServerSettings.from_configuration(conf)
    for port in sorted({0, *configured_ports(conf)}):
        for handlers_key in _HANDLERS_KEYS:
            queue_settings(conf, port, handlers_key)


def configured_ports(conf: Configuration) -> set[int]:
    """Returns the ports that occur in `ipc.PORT.*` keys."""
    found = (re.match(r"ipc\.([0-9]{1,9})\.", name) for name, _ in conf.set_keys())
    return {int(match[1]) for match in found if match}


class _PortKeys:
    """A reader of one port's keys, which it takes by their names in the table of keys."""

    def __init__(self, conf: Configuration, port: int) -> None:
        self._conf = conf
        self._port = str(port)

    def name(self, key: str) -> str:
        """Returns the name under which the key is set, or else the one that has its default."""
        for candidate in (key, _OTHER_NAMES.get(key, key)):
            name = candidate.replace(PORT_NUMBER, self._port)
            if self._conf.source(name) != "default" and self._conf.get(name) is not None:
                return name
        return key

    def is_set(self, key: str) -> bool:
        return self.name(key) != key

    def choice(self, key: str, *classes: str) -> str:
        name = self.name(key)
        if (chosen := self._conf.get(name) or classes[0]) not in classes:
            raise self._conf.bad_value(name, f"{' or '.join(classes)}; hdfsd runs no Java classes")
        return chosen

    def number(self, key: str, least: int, most: int = 2**31 - 1) -> int:
        name = self.name(key)
        if not least <= (value := self._conf.get_int(name)) <= most:
            raise self._conf.bad_value(name, f"a number from {least} to {most}")
        return value

    def numbers(self, key: str, count: int, parse: Callable[[str], int] = int) -> tuple[int, ...]:
        """Reads a list of `count` positive values. Returns () if the key is not set, because the
        default depends on the number of levels."""
        if not self.is_set(key):
            return ()
        name = self.name(key)
        parts = re.split("[,\n]", self._conf.get(name) or "")
        try:
            values = tuple(parse(part.strip()) for part in parts if part.strip())
        except ValueError:
            values = (0,)
        if len(values) != count or min(values, default=1) < 1:
            wanted = f"{count} positive values with commas between them, to match the levels"
            raise self._conf.bad_value(name, wanted)
        return values
