"""A healthy cluster as `hdfsd doctor` describes it, and ways to break it."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ids import Address
from hdfsd.failover.calls import ServiceStatus
from hdfsd.failover.policy import ServiceState
from hdfsd.tools.doctor.collector import members, zookeeper_servers
from hdfsd.tools.doctor.description import (
    Cluster,
    Contact,
    DataNode,
    DataNodeRow,
    JournalNode,
    Machine,
    NameNode,
    Nameservice,
    Page,
    Reply,
    answered,
)
from hdfsd.tools.doctor.diagnosis import diagnose

NOW = 1_700_000_000_000
PROVIDER = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider"
HA: Mapping[str, str] = {
    "fs.defaultFS": "hdfs://ns",
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "nn1,nn2",
    "dfs.namenode.rpc-address.ns.nn1": "node1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "node2:8020",
    "dfs.client.failover.proxy.provider.ns": PROVIDER,
    "dfs.namenode.shared.edits.dir": "qjournal://node1:8485;node2:8485;node3:8485/ns",
    "dfs.ha.automatic-failover.enabled": "true",
    "ha.zookeeper.quorum": "node1,node2,node3",
    "dfs.ha.fencing.methods": "shell(/bin/true)",
    "dfs.namenode.name.dir": "/var/lib/hdfs/name",
}
SINGLE: Mapping[str, str] = {
    "fs.defaultFS": "hdfs://node1:8020",
    "dfs.namenode.name.dir": "/data/1/name,/data/2/name",
    "dfs.namenode.secondary.http-address": "node2:9868",
}
UNREACHABLE: Reply[Any] = Reply(Contact.UNREACHABLE, "connection refused")
SILENT: Reply[Any] = Reply(Contact.SILENT, "no answer in 3000 ms")
FOREIGN: Reply[Any] = Reply(Contact.FOREIGN, "Unknown protocol")
CLUSTER_ID = "CID-1"
GIB = 1 << 30


def settings(base: Mapping[str, str] = HA, **changes: str | None) -> Configuration:
    """`dfs__replication="2"` sets dfs.replication; None removes a key."""
    named = {name.replace("__", ".").replace("_", "-"): v for name, v in changes.items()}
    values = {key: value for key, value in {**base, **named}.items() if value is not None}
    rows = "".join(
        f"<property><name>{key}</name><value>{value}</value></property>"
        for key, value in values.items()
    )
    return Configuration.parse([("hdfs-site.xml", f"<configuration>{rows}</configuration>")])


def healthy(conf: Configuration | None = None) -> Cluster:
    """Everything answers, and nothing is wrong."""
    conf = conf or settings()
    services = [_service(service) for service in members(conf)]
    servers = zookeeper_servers(conf)
    names = {node.addresses.rpc.host for service in services for node in service.namenodes}
    return Cluster(
        conf,
        NOW,
        nameservices=services,
        zookeepers=[(a, answered("leader" if a is servers[0] else "follower")) for a in servers],
        machine=Machine({name: (f"10.0.0.{name[-1]}",) for name in sorted(names)}),
    )


def _service(service: Nameservice) -> Nameservice:
    rows = [_row(number) for number in (1, 2, 3)]
    return replace(
        service,
        namenodes=[_namenode(n, service, rows) for n in service.namenodes],
        journalnodes=[_journalnode(node) for node in service.journalnodes],
        datanodes=[_datanode(row) for row in rows],
        others=[
            replace(
                daemon,
                page=page(
                    {
                        "Hadoop:service=SecondaryNameNode,name=SecondaryNameNodeInfo": {
                            "LastCheckpointDeltaMs": 60_000
                        }
                    }
                ),
            )
            for daemon in service.others
        ],
    )


def page(beans: Mapping[str, Mapping[str, Any]]) -> Reply[Page]:
    return answered(Page(beans, (-500, 500)))


def _row(number: int) -> DataNodeRow:
    return DataNodeRow(
        name=f"10.0.0.{number}:9866",
        http=Address(f"10.0.0.{number}", 9864),
        host=f"node{number}",
        state="NORMAL",
        is_dead=False,
        heard_ms=NOW - number,
        volumes=((100 * GIB, 60 * GIB),),
    )


def _namenode(node: NameNode, service: Nameservice, rows: list[DataNodeRow]) -> NameNode:
    is_active = node is service.namenodes[0]
    state = ServiceState.ACTIVE if is_active else ServiceState.STANDBY
    addresses = node.addresses
    beans = {
        "Hadoop:service=NameNode,name=NameNodeStatus": {
            "State": state.name.lower(),
            "LastHATransitionTime": NOW - 10**9,
            "BytesWithFutureGenerationStamps": 0,
        },
        "Hadoop:service=NameNode,name=NameNodeInfo": {
            "Version": "3.4.1, hdfsd 1",
            "ClusterId": CLUSTER_ID,
            "UpgradeFinalized": True,
            "Safemode": "",
            "RollingUpgradeStatus": None,
            "NameDirStatuses": json.dumps({"active": {"/name": "IMAGE_AND_EDITS"}, "failed": {}}),
            "JournalTransactionInfo": json.dumps({"LastAppliedOrWrittenTxId": "1000"}),
        },
        "Hadoop:service=NameNode,name=FSNamesystem": {
            "CapacityTotal": 300 * GIB,
            "CapacityRemaining": 180 * GIB,
            "LastCheckpointTime": NOW - 60_000,
            "TransactionsSinceLastCheckpoint": 10,
        },
        "hdfsd:service=NameNode,name=Failover": {"Unfit": "", "Journals": []},
        "hdfsd:service=NameNode,name=EventLoop": {"Last": []},
        "hdfsd:service=NameNode,name=PlainRules": {"Configured": False, "LastCrash": ""},
        "hdfsd:service=NameNode,name=Suspicion": {"DataNodes": []},
        "hdfsd:service=NameNode,name=OpenFiles": {"DamagedBlocks": 0, "DamagedFiles": []},
        "hdfsd:service=NameNode,name=Checkpoints": {"LastFailure": "", "Receivers": []},
        "hdfsd:service=NameNode,name=Subordinates": {"Nodes": []},
    }
    explained = {
        "namenode": {"id": addresses.node_id},
        "election": {
            "state": state.name,
            "means": state.name.lower(),
            "reason": "",
        },
        "health": {"state": "SERVICE_HEALTHY", "reason": ""},
        "lock": {"holder": "nn1"},
        "hold_ms": 0,
        "failovers": [],
    }
    asks_controller = service.has_ha
    return replace(
        node,
        status=answered(ServiceStatus(state, True, "")) if service.has_ha else Reply(),
        health=answered(None) if service.has_ha else Reply(),
        datanodes=answered(rows),
        page=page(beans),
        controller=answered(explained) if asks_controller else Reply(),
    )


def _journalnode(node: JournalNode) -> JournalNode:
    name = f"service=JournalNode,name=Journal-{node.journal_id}"
    beans = {
        f"Hadoop:{name}": {"CurrentLagTxns": 0, "LastWrittenTxId": 1000},
        f"hdfsd:{name}": {"CurrentLagMillis": 0, "Formatted": 1, "Divergent": []},
        "Hadoop:service=JournalNode,name=JournalNodeInfo": {"ClusterIds": [CLUSTER_ID]},
    }
    return replace(node, formatted=answered(True), page=page(beans))


def _datanode(row: DataNodeRow) -> DataNode:
    volumes = {"/data": {"freeSpace": 60 * GIB, "usedSpace": 40 * GIB}}
    beans = {
        "Hadoop:service=DataNode,name=DataNodeInfo": {"VolumeInfo": json.dumps(volumes)},
        "Hadoop:service=DataNode,name=FSDatasetState": {"NumFailedVolumes": 0},
        "hdfsd:service=DataNode,name=Health": {"DomainSocketFailure": ""},
        "Hadoop:service=DataNode,name=DataNodeActivity-node": {"BlockVerificationFailures": 0},
    }
    return DataNode(row, page(beans))


# --- ways to break it ---

Change = Callable[[Cluster], Cluster]


def service_with(cluster: Cluster, **fields: Any) -> Cluster:
    return replace(cluster, nameservices=[replace(cluster.nameservices[0], **fields)])


def namenode_with(cluster: Cluster, index: int = 0, **fields: Any) -> Cluster:
    nodes = list(cluster.nameservices[0].namenodes)
    nodes[index] = replace(nodes[index], **fields)
    return service_with(cluster, namenodes=nodes)


def dead(cluster: Cluster, index: int, reply: Reply[Any] = UNREACHABLE) -> Cluster:
    """A NameNode that does not answer; its controller does."""
    return namenode_with(
        cluster, index, status=reply, health=reply, datanodes=reply, page=reply, settings=reply
    )


def journalnode_with(cluster: Cluster, index: int = 0, **fields: Any) -> Cluster:
    nodes = list(cluster.nameservices[0].journalnodes)
    nodes[index] = replace(nodes[index], **fields)
    return service_with(cluster, journalnodes=nodes)


def datanode_with(cluster: Cluster, index: int = 0, **fields: Any) -> Cluster:
    nodes = list(cluster.nameservices[0].datanodes)
    nodes[index] = replace(nodes[index], **fields)
    return service_with(cluster, datanodes=nodes)


def row_with(cluster: Cluster, index: int = 0, *, of: int = 0, **fields: Any) -> Cluster:
    """Changes a DataNode in the report of one NameNode."""
    rows = list(cluster.nameservices[0].namenodes[of].datanodes.value or ())
    rows[index] = replace(rows[index], **fields)
    return namenode_with(cluster, of, datanodes=answered(rows))


def with_attributes(reply: Reply[Page], bean: str, **attributes: Any) -> Reply[Page]:
    """The page with other attributes in the beans whose name ends like this."""
    assert reply.value is not None
    beans = dict(reply.value.beans)
    names = [name for name in beans if name.endswith(bean)]
    assert names, f"no bean {bean}"
    for name in names:
        beans[name] = {**beans[name], **attributes}
    return replace(reply, value=replace(reply.value, beans=beans))


def namenode_says(cluster: Cluster, bean: str, index: int = 0, **attributes: Any) -> Cluster:
    node = cluster.nameservices[0].namenodes[index]
    return namenode_with(cluster, index, page=with_attributes(node.page, bean, **attributes))


def journalnode_says(cluster: Cluster, index: int = 0, **attributes: Any) -> Cluster:
    node = cluster.nameservices[0].journalnodes[index]
    new = with_attributes(node.page, f"Journal-{node.journal_id}", **attributes)
    return journalnode_with(cluster, index, page=new)


def controller_says(cluster: Cluster, index: int = 0, **parts: Any) -> Cluster:
    node = cluster.nameservices[0].namenodes[index]
    return namenode_with(
        cluster, index, controller=answered({**(node.controller.value or {}), **parts})
    )


def rules_of(cluster: Cluster) -> set[str]:
    """The names of the rules that find something."""
    return {finding.rule for finding in diagnose(cluster)}


Case = tuple[Cluster, str]
"""A cluster with one fault, and a part of what is said about it."""


def check(rule: str, case: Case, consequences: Mapping[str, set[str]]) -> None:
    """The rule finds the fault, and no other one does, except those that follow from it."""
    cluster, text = case
    found = [finding for finding in diagnose(cluster) if finding.rule == rule]
    assert found, f"{rule} found nothing, but {rules_of(cluster)} did"
    assert text in f"{found[0].subject}: {found[0].problem}"
    assert found[0].remedy
    assert rules_of(cluster) == {rule} | consequences.get(rule, set())
