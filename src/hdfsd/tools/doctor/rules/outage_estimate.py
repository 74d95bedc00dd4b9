"""Core. Estimates how long a lost machine stops Java's clients, from the configuration alone.

The machine is that of the active NameNode, and also has a DataNode. It closes no connection, so
clients notice the loss only by their time-outs. The estimate is advice and not a finding: a site
with long time-outs is healthy, and the doctor's exit code says so.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import namenode_ids, nameservice_ids
from hdfsd.base.config.settings.locks import session_timeout_ms, takeover_silence_ms
from hdfsd.base.config.silence import pipeline_silence_ms
from hdfsd.base.errors import ConfigError
from hdfsd.tools.doctor.rules.durability_advice import CHECKED_BY_CLIENTS

AFTER_SILENCE_MS = 300
"""The time from the end of the takeover's silence until the other NameNode is active."""
AFTER_SESSION_MS = 2_000
"""The same after the end of a session, which ZooKeeper may notice one tick late."""
PER_PIPELINE_NODE_MS = 5_000
"""HdfsConstants.READ_TIMEOUT_EXTENSION"""
PIPELINE_NODES = 3
TCP_GIVES_UP_MS = 924_600
"""The time for which Linux retransmits by default, which ends a wait without a time-out."""
SLOW_ZOOKEEPER = (
    "If that machine also has ZooKeeper's leader, the takeover waits for tickTime times syncLimit"
    " of zoo.cfg: 10 s with the usual values, and under a second with those of `hdfsd init`."
)
_REPLACE = "dfs.client.block.write.replace-datanode-on-failure"


@dataclass(frozen=True, slots=True)
class Outage:
    """The pauses that a lost machine causes. A pause is infinite if the client gives up."""

    takeover_ms: int
    call_ms: float
    new_client_ms: float
    read_ms: float
    write_ms: float
    first_of_pipeline_ms: float
    needs_spare_datanode: bool
    """Whether an open stream fails unless another DataNode can replace the lost one."""

    @property
    def pauses(self) -> dict[str, float]:
        return {
            "calls of a running client": self.call_ms,
            "the first call of a new client": self.new_client_ms,
            "reading": self.read_ms,
            "writing": self.write_ms,
            "writing, if the pipeline begins on that machine": self.first_of_pipeline_ms,
        }


def estimate(conf: Configuration, *, is_hadoops: bool = False) -> Outage | None:
    """Returns None unless controllers on several machines elect the active NameNode. `conf` is
    scoped to a nameservice, and `is_hadoops` says that its daemons are Hadoop's. Raises
    ConfigError."""
    session_ms = session_timeout_ms(conf)
    if session_ms is None or not conf.get_bool("dfs.ha.automatic-failover.enabled"):
        return None
    silence_ms = 0 if is_hadoops else takeover_silence_ms(conf)
    takeover_ms = session_ms + AFTER_SESSION_MS
    if silence_ms:
        takeover_ms = min(takeover_ms, silence_ms + AFTER_SILENCE_MS)
    is_held = bool(silence_ms and conf.get_duration_ms("hdfsd.ha.standby.hold.timeout"))
    call_ms = _served_at_ms(conf, _reply_timeout_ms(conf), takeover_ms, is_held=is_held)
    socket_ms = max(0, conf.get_duration_ms("dfs.client.socket-timeout")) or TCP_GIVES_UP_MS
    reported_ms = 0 if is_hadoops else pipeline_silence_ms(conf)
    # A writer learns of the loss from the DataNode before the lost one, and then calls a NameNode.
    write_ms = call_ms + reported_ms
    if not reported_ms:
        write_ms = max(call_ms, socket_ms + (PIPELINE_NODES - 1) * PER_PIPELINE_NODE_MS)
    return Outage(
        takeover_ms=takeover_ms,
        call_ms=call_ms,
        new_client_ms=_served_at_ms(conf, _connect_ms(conf), takeover_ms, is_held=is_held),
        read_ms=max(call_ms, 2 * socket_ms),  # A reader tries the lost DataNode twice.
        write_ms=write_ms,
        first_of_pipeline_ms=max(write_ms, socket_ms + PIPELINE_NODES * PER_PIPELINE_NODE_MS),
        needs_spare_datanode=(
            conf.get_bool(f"{_REPLACE}.enable")
            and str(conf.value(f"{_REPLACE}.policy")).upper() != "NEVER"
            and not conf.get_bool(f"{_REPLACE}.best-effort")
            and not 0 < conf.get_int(f"{_REPLACE}.min-replication") < PIPELINE_NODES
        ),
    )


def _reply_timeout_ms(conf: Configuration) -> int:
    """Returns how long a client waits for a reply. One that sends pings checks its time-out only
    at each ping (Client.getTimeout, PingInputStream)."""
    timeout_ms = conf.get_duration_ms("ipc.client.rpc-timeout.ms")
    ping_ms = max(1, conf.get_int("ipc.ping.interval"))
    if not conf.get_bool("ipc.client.ping"):
        return timeout_ms if timeout_ms > 0 else ping_ms
    if timeout_ms <= 0:
        return TCP_GIVES_UP_MS
    return timeout_ms if timeout_ms <= ping_ms else math.ceil(timeout_ms / ping_ms) * ping_ms


def _connect_ms(conf: Configuration) -> int:
    retries = max(0, conf.get_int("dfs.client.failover.connection.retries.on.timeouts"))
    return (1 + retries) * conf.get_duration_ms("ipc.client.connect.timeout")


def _served_at_ms(conf: Configuration, at_ms: float, takeover_ms: int, *, is_held: bool) -> float:
    """Follows a client that first asks the other NameNode at `at_ms`, and then both in turn with
    growing sleeps. With `is_held`, that NameNode holds the call until it is active."""
    base_ms = conf.get_duration_ms("dfs.client.failover.sleep.base.millis")
    max_ms = conf.get_duration_ms("dfs.client.failover.sleep.max.millis")
    connect_ms = max(1, _connect_ms(conf))
    for failovers in range(1, conf.get_int("dfs.client.failover.max.attempts") + 1, 2):
        if is_held or at_ms >= takeover_ms:
            return max(at_ms, takeover_ms)
        sleeps = (min(max_ms, base_ms << min(n, 30)) for n in (failovers, failovers + 1))
        at_ms += connect_ms + sum(sleeps)
    return math.inf


def advice_lines(conf: Configuration, *, is_hadoops: bool = False) -> list[str]:
    """Returns the estimate for each nameservice, and the settings that would shorten it. Invalid
    values give no advice, because a rule reports them."""
    lines: list[str] = []
    wanted = {**RECOMMENDED, **(CHECKED_BY_CLIENTS if is_hadoops else {})}
    changes = {key: value for key, value in wanted.items() if conf.get(key) != value}
    is_shortened = False
    try:
        for service in filter(None, nameservice_ids(conf)):
            scoped = conf.scoped(service, "")
            now = estimate(scoped, is_hadoops=is_hadoops)
            best = estimate(scoped.with_overrides(changes), is_hadoops=is_hadoops)
            if now is not None and best is not None and len(namenode_ids(conf, service)) > 1:
                is_better = _is_better(best, now)
                lines += ["", *_described(service, now, best if is_better else None)]
                is_shortened |= is_better
    except ConfigError:
        return []
    if lines and not is_hadoops and conf.get("ha.zookeeper.quorum"):
        lines.append(SLOW_ZOOKEEPER)
    if is_shortened:
        lines += [
            "To shorten it, give the clients and the NameNodes these settings (ipc.* in"
            " core-site.xml, the others in hdfs-site.xml), and restart them:",
            *(f"  {key}={value}" for key, value in changes.items()),
        ]
        if is_hadoops:
            lines.append("Hadoop's NameNodes fail calls that take longer than such a time-out.")
    return lines


def _is_better(best: Outage, now: Outage) -> bool:
    pairs = zip(best.pauses.values(), now.pauses.values(), strict=True)
    return now.needs_spare_datanode or any(after < before for after, before in pairs)


def _described(service: str, now: Outage, best: Outage | None) -> Iterator[str]:
    yield (
        f"If the machine of the active NameNode of {service} is lost, another is active after about"
        f" {_seconds(now.takeover_ms)}. Java's clients pause for about:"
    )
    for what, pause_ms in now.pauses.items():
        then = "" if best is None else f" ({_seconds(best.pauses[what])} with the settings below)"
        yield f"  {what}: {_seconds(pause_ms)}{then}"
    if now.needs_spare_datanode:
        yield "  An open file fails for good if no other DataNode can replace the lost one."


def _seconds(time_ms: float) -> str:
    if math.isinf(time_ms):
        return "until they fail"
    return f"{time_ms / 1000:.{0 if time_ms >= 10_000 else 1}f} s"
