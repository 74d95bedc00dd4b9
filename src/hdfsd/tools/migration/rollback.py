"""Core. The steps that roll an unfinalized move back to Hadoop 2.7 to 3.3.

They can begin wherever the way in has stopped after it prepared the upgrade, because
`hdfsd --daemon stop` also stops Hadoop's daemons.

After a rollback, Hadoop gives out the ids of the discarded blocks again. Their replicas would make
new writes fail, and a DataNode's first report does not get them deleted. The steps therefore ask
for a second report before any standby or client starts.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from hdfsd.tools.migration import steps
from hdfsd.tools.migration.steps import HADOOP, HDFSD, Check, Nameservice, Step

METRICS_CACHE_S = 10
"""The time for which Hadoop's NameNode may show an old value of a metric."""


def steps_of_rollback(services: Sequence[Nameservice], hadoop: str) -> list[Step]:
    """Returns the steps. `hadoop` is the program that starts the old daemons."""
    namenodes = [steps.namenode(one, node) for one in services for node in one.namenodes]
    controllers = [
        steps.controller(one, node)
        for one in services
        for node in one.namenodes
        if one.has_controllers
    ]
    found = [daemon.stop(HDFSD) for daemon in (*controllers, *namenodes, steps.DATANODES)]
    found += (one.swap(HDFSD, hadoop) for one in steps.journalnodes(services))
    found += (_roll_back(service, hadoop) for service in services)
    found.append(steps.DATANODES.start(hadoop, "-rollback"))
    for service in services:
        found += _activate(service, hadoop)
    found += _delete_later_replicas(services)
    for service in services:
        found += (_close_files(service), *_start_standbys(service, hadoop))
    found += (daemon.start(hadoop) for daemon in steps.secondaries(services))
    # A DataNode whose replica was written to after the preparation accepts no copy of that block,
    # so in a small cluster a formerly open file may stay under-replicated.
    last = steps.confirm(services, with_all_replicas=False)
    return [*found, last.also_checking(steps.all_controllers_run()) if controllers else last]


def _roll_back(service: Nameservice, hadoop: str) -> Step:
    node = service.namenodes[0]
    daemon = steps.namenode(service, node)
    start = daemon.control(hadoop, "start", "-rollingUpgrade", "rollback")
    title = (
        f"Roll {daemon.name} back. This discards all changes since the upgrade was prepared. Keep"
        " all clients stopped until the last step. The first start may exit; then start it again"
    )
    has_loaded = replace(steps.has_left_safe_mode(node), prints="Safe mode is")
    step = daemon.step(title, (start,), (has_loaded, *daemon.checks(hadoop)))
    return replace(step, while_failing=start)


def _activate(service: Nameservice, hadoop: str) -> Iterator[Step]:
    node = service.namenodes[0]
    title = f"Wait until the DataNodes have reported to {service.uri}"
    yield Step(title, (), (steps.has_left_safe_mode(node),))
    is_active = Check(service.haadmin("-getServiceState", node.node_id), "active")
    if service.has_controllers:
        yield steps.controller(service, node).start(hadoop).also_checking(is_active)
    elif service.has_ha:
        yield Step(
            f"Make {node.node_id} the active NameNode of {service.uri}",
            (service.haadmin("-transitionToActive", "--forceactive", node.node_id),),
            (is_active,),
            member=node.node_id,
        )


def _delete_later_replicas(services: Sequence[Nameservice]) -> Iterator[Step]:
    address = f"{steps.DATANODE_HOST}:{steps.IPC_PORT}"
    yield Step(
        f"Ask for another block report. {address} is the DataNode's address",
        (steps.ours("dfsadmin", "-triggerBlockReport", address),),
        (),
        steps.EACH_DATANODE,
    )
    metric = "PendingDeletionBlocks"
    checks = (
        Check(steps.jmxget("NameNode", web.host, web.port, metric), f"{metric}=0")
        for web in (service.namenodes[0].http for service in services)
    )
    title = "Wait until the replicas of the discarded files are deleted"
    yield Step(title, (f"sleep {METRICS_CACHE_S}",), tuple(checks))


def _close_files(service: Nameservice) -> Step:
    fsck = steps.ours("fsck", f"{service.uri}/", "-openforwrite")
    return Step(
        f"Close the files of {service.uri} that were open when the upgrade was prepared. PATH is"
        " each file that the check lists",
        (),
        (Check(fsck, "The filesystem under path", "OPENFORWRITE"),),
        while_failing=steps.ours("debug", "recoverLease", "-path", f"{service.uri}/PATH"),
    )


def _start_standbys(service: Nameservice, hadoop: str) -> Iterator[Step]:
    for node in service.namenodes[1:]:
        daemon = steps.namenode(service, node)
        yield daemon.step(
            f"Copy the image to {daemon.name}, and start it",
            (f"{HADOOP} namenode -bootstrapStandby -force", daemon.control(hadoop, "start")),
            daemon.checks(hadoop),
        )
        # The standby expects the blocks of the image until it has read the edits since.
        roll = service.dfsadmin("-rollEdits")
        title = f"Wait until the DataNodes have reported to {daemon.name}"
        yield Step(title, (roll,), (steps.has_left_safe_mode(node),))
        if service.has_controllers:
            yield steps.controller(service, node).start(hadoop)
