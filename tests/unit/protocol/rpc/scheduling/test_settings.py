"""The keys of a call queue, with and without a port."""

from __future__ import annotations

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.protocol.rpc.scheduling.settings import (
    DECAY_SCHEDULER,
    FAIR_QUEUE,
    NO_SCHEDULER,
    PLAIN_QUEUE,
    TIME_COST,
    DecaySettings,
    QueueSettings,
    configured_ports,
    queue_settings,
)

HANDLERS = "dfs.namenode.handler.count"
DEFAULT = QueueSettings(
    weights=(8, 4, 2, 1), capacities=(250,) * 4, decay=DecaySettings(thresholds=(0.125, 0.25, 0.5))
)


def read(keys: dict[str, str], port: int = 8020) -> QueueSettings | None:
    return queue_settings(Configuration.parse([], keys), port, HANDLERS)


def of_port(keys: dict[str, str]) -> dict[str, str]:
    return {
        f"ipc.8020.{key}": value for key, value in {"callqueue.impl": FAIR_QUEUE, **keys}.items()
    }


def test_a_key_with_a_port_wins_over_one_without() -> None:
    assert read({}) is None
    assert read(of_port({})) == DEFAULT
    assert read(of_port({}), port=8021) is None
    everywhere = {"ipc.callqueue.impl": FAIR_QUEUE, "ipc.8021.callqueue.impl": PLAIN_QUEUE}
    assert (read(everywhere), read(everywhere, port=8021)) == (DEFAULT, None)


def test_levels_need_both_the_queue_and_the_scheduler() -> None:
    one_level = QueueSettings(weights=(1,), capacities=(1000,))
    assert read(of_port({"scheduler.impl": NO_SCHEDULER})) == one_level
    assert read({"ipc.backoff.enable": "TRUE"}) == QueueSettings(
        weights=(1,), capacities=(1000,), backs_off=True
    )
    assert read({"ipc.scheduler.impl": DECAY_SCHEDULER}) == QueueSettings(
        weights=(1,), capacities=(1000,), decay=DEFAULT.decay
    )


def test_every_key_is_read() -> None:
    keys = {
        "backoff.enable": "true",
        "callqueue.capacity.weights": "3, 1",
        "callqueue.overflow.trigger.failover": "true",
        "cost-provider.impl": TIME_COST,
        "decay-scheduler.backoff.responsetime.enable": "true",
        "decay-scheduler.backoff.responsetime.thresholds": "500,2s",
        "decay-scheduler.decay-factor": "0.25",
        "decay-scheduler.metrics.top.user.count": "3",
        "decay-scheduler.service-users": "hbase, hive",
        "decay-scheduler.thresholds": "90",
        "faircallqueue.decay-scheduler.period-ms": "100",
        "faircallqueue.multiplexer.weights": "5,5",
        "scheduler.priority.levels": "2",
        "weighted-cost.lockshared": "2",
    }
    conf = {**of_port(keys), HANDLERS: "3", "ipc.server.handler.queue.size": "3"}
    assert read(conf) == QueueSettings(
        weights=(5, 5),
        capacities=(7, 2),
        backs_off=True,
        fails_over=True,
        decay=DecaySettings(
            thresholds=(0.9,),
            period_ms=100,
            factor=0.25,
            service_users=frozenset({"hbase", "hive"}),
            time_weights=(2, 100),
            response_limits_ms=(500, 2000),
            top_users=3,
        ),
    )
    assert review(Configuration.parse([], conf), Daemon.NAMENODE).warnings == ()
    assert configured_ports(Configuration.parse([], conf)) == {8020}


@pytest.mark.parametrize(
    ("key", "value", "remedy"),
    [
        ("callqueue.impl", "com.example.Queue", "runs no Java classes"),
        ("scheduler.impl", "com.example.Scheduler", "runs no Java classes"),
        ("identity-provider.impl", "com.example.Names", "runs no Java classes"),
        ("cost-provider.impl", "com.example.Costs", "runs no Java classes"),
        ("scheduler.priority.levels", "0", "from 1 to 32"),
        ("scheduler.priority.levels", "1000000", "from 1 to 32"),
        ("faircallqueue.multiplexer.weights", "8,4,2", "4 positive values"),
        ("faircallqueue.multiplexer.weights", "8,4,2,0", "4 positive values"),
        ("callqueue.capacity.weights", "1;1;1;1", "with commas"),
        ("decay-scheduler.thresholds", "50,25,13", "ascending"),
        ("decay-scheduler.decay-factor", "1", "between 0 and 1"),
        ("decay-scheduler.decay-factor", "nan", "between 0 and 1"),
        ("decay-scheduler.period-ms", "0", "from 1 to"),
        ("backoff.enable", "yes", "true or false"),
    ],
)
def test_a_bad_value_is_refused_by_its_name(key: str, value: str, remedy: str) -> None:
    with pytest.raises(ConfigError, match=f"^ipc.8020.{key}='{value}'.*{remedy}"):
        read(of_port({key: value}))


@pytest.mark.parametrize(
    ("key", "warning"),
    [
        ("ipc.8020.weighted-cost.lockfree", "ignored, because"),
        ("ipc.8020.callqueue.imp", "did you mean ipc.[port_number].callqueue.impl?"),
        ("ipc.scheduler.priority.levels", "did you mean ipc.[port_number].scheduler.priority"),
        ("ipc.8020.something", "has no effect"),
    ],
)
def test_no_key_of_a_port_is_silently_ignored(key: str, warning: str) -> None:
    (found,) = review(Configuration.parse([], {key: "7"}), Daemon.NAMENODE).warnings
    assert key in found
    assert warning in found
