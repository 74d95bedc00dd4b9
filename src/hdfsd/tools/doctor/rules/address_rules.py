"""Core. Faults between machines: unknown names, addresses that lead elsewhere, daemons of two
clusters, clocks that differ."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from statistics import median

from hdfsd.base.ids import Address
from hdfsd.tools.doctor.description import Cluster, Contact, Page, Reply
from hdfsd.tools.doctor.findings import Finding, critical, warning

CLOCKS_APART_MS_MAX = 5_000
THIS_MACHINE = "this machine"


def unknown_host(cluster: Cluster) -> Iterator[Finding]:
    for host, addresses in cluster.machine.addresses.items():
        if not addresses:
            yield critical(
                host,
                "the configuration names this host, but it has no address here",
                "correct the name in the configuration, or add it to DNS or /etc/hosts on every"
                " machine",
            )


def loopback_address(cluster: Cluster) -> Iterator[Finding]:
    """Reports hosts that resolve to a loopback address, where other machines can't reach their
    daemons."""
    known = {host: found for host, found in cluster.machine.addresses.items() if found}
    loopback = {host for host, found in known.items() if all(map(_is_loopback, found))}
    if loopback == known.keys():
        return  # The whole cluster is on one machine.
    for host in sorted(loopback):
        yield critical(
            host,
            f"its name resolves to {known[host][0]} here, which no other machine can reach",
            "let it resolve to its network address on all machines; Debian's /etc/hosts maps a"
            " machine's own name to 127.0.1.1: remove that line",
        )


def _is_loopback(address: str) -> bool:
    return address.startswith("127.") or address == "::1"


def address_used_twice(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        counts = Counter(node.addresses.rpc for node in service.namenodes)
        for address, count in counts.items():
            if count > 1:
                names = [n.name for n in service.namenodes if n.addresses.rpc == address]
                yield critical(
                    service.title,
                    f"{' and '.join(names)} have the same dfs.namenode.rpc-address {address}",
                    "write the address of each NameNode",
                )


def wrong_address(cluster: Cluster) -> Iterator[Finding]:
    for name, address, key, reply in _questions(cluster):
        if reply.contact is Contact.FOREIGN:
            yield critical(
                name,
                f"something else answers at {address}: {reply.detail}",
                f"correct {key}, or stop the program that has taken this port",
            )


def _questions(cluster: Cluster) -> Iterator[tuple[str, Address, str, Reply[object]]]:
    """Yields the name, address, configuration key and reply of each daemon that was asked."""
    for node in cluster.namenodes():
        addresses = node.addresses
        yield node.name, addresses.rpc, "dfs.namenode.rpc-address", node.datanodes
        if addresses.service_rpc is not None:
            key = "dfs.namenode.servicerpc-address"
            yield node.name, addresses.service_rpc, key, node.status
        yield node.name, addresses.http, "dfs.namenode.http-address", node.page
        controller = f"failover controller of {node.name}"
        yield controller, addresses.zkfc, "dfs.ha.zkfc.port", node.controller
    for journal in cluster.journalnodes():
        key = "dfs.namenode.shared.edits.dir"
        yield f"JournalNode {journal.address}", journal.address, key, journal.formatted
    for address, reply in cluster.zookeepers:
        yield f"ZooKeeper server {address}", address, "ha.zookeeper.quorum", reply


def other_cluster(cluster: Cluster) -> Iterator[Finding]:
    """Reports a daemon whose directories belong to another cluster, or to an earlier format."""
    for service in cluster.nameservices:
        known = {
            node.at: str(node.bean("NameNodeInfo")["ClusterId"])
            for node in service.namenodes
            if node.bean("NameNodeInfo").get("ClusterId")
        }
        if not known:
            continue
        leader = service.leader
        cluster_id = known.get(leader.at if leader else "") or next(iter(known.values()))
        for journal in service.journalnodes:
            ids = journal.info().get("ClusterIds") or ()
            if ids and cluster_id not in ids:
                known[f"JournalNode {journal.address}"] = str(ids[0])
        for name, other in known.items():
            if other != cluster_id:
                yield critical(
                    name,
                    f"it belongs to cluster {other}, but {service.title} belongs to {cluster_id}",
                    "correct its address or its directories. A NameNode without a namespace of its"
                    " own gets the right one with `hdfsd namenode -bootstrapStandby`, and an empty"
                    " JournalNode with `hdfsd prepare journalnode`",
                )


def clocks_apart(cluster: Cluster) -> Iterator[Finding]:
    """Reports clocks that differ from the median of the cluster's machines, this machine
    included."""
    ahead = {THIS_MACHINE: (0, 0), **dict(_clocks(cluster))}
    if len(ahead) < 2:
        return
    usual = median((low + high) / 2 for low, high in ahead.values())
    for name, (low, high) in ahead.items():
        off_ms = max(low - usual, usual - high)
        if off_ms > CLOCKS_APART_MS_MAX:
            direction = "ahead of" if low > usual else "behind"
            yield warning(
                name,
                f"its clock is {off_ms / 1000:.0f} s {direction} the others: times of files, and"
                " how long the trash keeps them, depend on which NameNode is active",
                "synchronise the clocks of all machines with NTP, for example with chrony",
            )


def _clocks(cluster: Cluster) -> Iterator[tuple[str, tuple[int, int]]]:
    pages: list[tuple[str, Reply[Page]]] = [(node.at, node.page) for node in cluster.namenodes()]
    pages += [(f"JournalNode {node.address}", node.page) for node in cluster.journalnodes()]
    pages += [(f"DataNode {node.row.name}", node.page) for node in cluster.datanodes()]
    for name, reply in pages:
        if reply.value is not None and reply.value.clock_ahead_ms is not None:
            yield name, reply.value.clock_ahead_ms


RULES = (
    address_used_twice,
    unknown_host,
    wrong_address,
    other_cluster,
    loopback_address,
    clocks_apart,
)
PASSING = (clocks_apart, wrong_address)
