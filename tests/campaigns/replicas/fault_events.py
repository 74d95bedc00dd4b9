"""What happens to machines, disks and links, and what operators do."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from hdfsd.namenode.blocks.host_lists import FOR_EVER_MS
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.campaigns.replicas.cluster import Cluster
from tests.campaigns.replicas.datanode import DataNode
from tests.campaigns.replicas.link import Link
from tests.campaigns.replicas.namenode import image_of
from tests.campaigns.replicas.works import NEXT_TICK, Steps

UNTIL_DEAD_MS = 40_000


def _some_link(cluster: Cluster) -> Link:
    """Prefers the links with a call that has paused, because events that overtake it are rare."""
    links = [link for node in cluster.datanodes for link in node.links]
    busy = [link for link in links if link.is_calling and cluster.dice.chance(0.5)]
    return cluster.dice.pick(busy or links)


def _some_node(cluster: Cluster) -> DataNode:
    return _some_link(cluster).node


def _later(cluster: Cluster, repair: Callable[[], object], delay_ms: int = 0) -> None:
    """Repairs a fault, by default after a few ticks or after the DataNode counts as dead."""

    def steps() -> Steps:
        delays_ms = 1, 4000, 10_000, UNTIL_DEAD_MS, UNTIL_DEAD_MS
        end_ms = cluster.clock.ms + (delay_ms or cluster.dice.pick(delays_ms))
        while cluster.has_faults and cluster.clock.ms < end_ms:
            yield NEXT_TICK
        repair()

    cluster.works.start(steps())


# --- DataNodes ---


def stop_datanode(cluster: Cluster) -> None:
    node, how = _some_node(cluster), cluster.dice.pick(("stop", "crash", "power", "fatal"))
    if not node.is_up:
        return
    for link in node.links:
        heartbeats = link.namenode.blocks.heartbeats
        if how == "stop":
            heartbeats.stop_announced(node.registration, cluster.clock.ms)
        if how == "fatal":
            fatal = datanode.ErrorReportRequestProto.FATAL_DISK_ERROR
            heartbeats.error_report(node.registration, fatal)
        if how != "power":
            heartbeats.disconnected(node.uuid, link, cluster.clock.ms)
    node.stop()
    cluster.works.end(node)
    for block_id in list(node.replicas)[-cluster.dice.below(3) - 1 :] if how == "power" else ():
        cluster.damaged.add(block_id)
        node.lose_silently(block_id)
    _later(cluster, lambda: setattr(node, "is_up", True))


def copy_disks(cluster: Cluster) -> None:
    """An operator moves replicas to other disks while the DataNode is off, and cuts some short."""
    node, dice, wanted = _some_node(cluster), cluster.dice, cluster.wanted()
    node.stop()
    cluster.works.end(node)
    for block_id, replica in list(node.replicas.items()):
        if block_id in wanted and replica.matches(wanted[block_id].block) and dice.chance(0.3):
            node.lose_silently(block_id)
            cluster.damaged.add(block_id)
            block = replace(replica.block, num_bytes=replica.block.num_bytes - dice.chance(0.3))
            node.replicas[block_id] = replace(replica, block=block, disk=dice.pick(node.disks))
    _later(cluster, lambda: setattr(node, "is_up", True))


def replace_datanode(cluster: Cluster) -> None:
    """Another DataNode with empty disks takes the address."""
    node = _some_node(cluster)
    node.stop()
    cluster.works.end(node)
    cluster.damaged.update(node.replicas)
    for block_id in list(node.replicas):
        node.lose_silently(block_id)
    node.failed.clear()
    node.registration.datanodeID.datanodeUuid = f"uuid-{node.name}-{next(cluster.names)}"
    for disk in node.disks[:]:
        node.disks.remove(disk)
        node.add_disk(disk.kind)
    node.is_up = True


def fail_disk(cluster: Cluster) -> None:
    """Prefers the disks whose full reports are being processed."""
    storages = [one for namenode in cluster.namenodes for one in namenode.blocks.blocks.storages]
    busy = {storage.storage_id for storage in storages if storage.scan is not None}
    disks = [(node, disk) for node in cluster.datanodes for disk in node.disks if node.disks[1:]]
    if not disks:
        return
    node, disk = cluster.dice.pick([one for one in disks if one[1].name in busy] or disks)
    cluster.damaged.update(node.fail_disk(disk))
    for link in node.links if cluster.dice.chance(0.7) else ():
        link.send_lifeline()

    def bring_back() -> None:
        if disk in node.failed:
            node.return_disk(disk)
            cluster.dice.pick(node.links).trigger_report()

    if cluster.dice.chance(0.4):
        _later(cluster, bring_back)


def add_disk(cluster: Cluster) -> None:
    _some_node(cluster).add_disk(cluster.dice.pick(cluster.site.storage_types))


def fill_disk(cluster: Cluster) -> None:
    disk = cluster.dice.pick(_some_node(cluster).disks)
    free_bytes, disk.free_bytes = disk.free_bytes, 0
    if free_bytes:
        _later(cluster, lambda: setattr(disk, "free_bytes", free_bytes))


def move_between_disks(cluster: Cluster) -> None:
    node = _some_node(cluster)
    for replica in list(node.replicas.values()) if node.is_up else ():
        is_movable = replica.state is ReplicaState.FINALIZED and not replica.is_corrupt
        if is_movable and (disk := cluster.dice.pick(node.disks)) is not replica.disk:
            node.store(replace(replica, disk=disk))


def corrupt_replicas(cluster: Cluster) -> None:
    node, dice, wanted = _some_node(cluster), cluster.dice, cluster.wanted()
    for block_id, replica in node.replicas.items():
        if block_id in wanted and replica.matches(wanted[block_id].block) and dice.chance(0.2):
            node.replicas[block_id] = replace(replica, is_corrupt=True)
            cluster.damaged.add(block_id)
            node.once_corrupt.add(block_id)
            if dice.chance(0.7):
                node.find_corrupt(block_id)
            else:
                _later(cluster, lambda found=block_id: node.find_corrupt(found))


def change_load(cluster: Cluster) -> None:
    node, peer = _some_node(cluster), _some_node(cluster)
    node.load, node.slow_peer = cluster.dice.pick((1, 50)), f"{peer.ip}:9864"

    def calm_down() -> None:
        node.load, node.slow_peer = 0, ""

    _later(cluster, calm_down)


# --- links ---


def request_report(cluster: Cluster) -> None:
    _some_node(cluster).report_all()


def trigger_report(cluster: Cluster) -> None:
    for link in _some_node(cluster).links:
        link.trigger_report()


def break_report(cluster: Cluster) -> None:
    link = _some_link(cluster)
    link.breaks_report = link.wants_report = True


def time_out_call(cluster: Cluster) -> None:
    link = _some_link(cluster)
    link.give_up()
    link.tick()


def lose_reply(cluster: Cluster) -> None:
    for link in cluster.links_of(cluster.leader):
        link.replies_to_lose = int(cluster.dice.chance(0.5))


def disturb_links(cluster: Cluster) -> None:
    """Cuts off one DataNode or one NameNode, or makes their links lose packets."""
    link, flag = _some_link(cluster), cluster.dice.pick(("is_cut", "is_cut", "is_lossy"))
    links = cluster.dice.pick(([link], link.node.links, cluster.links_of(link.namenode)))
    _disturb(cluster, links, flag)


def lose_switch(cluster: Cluster) -> None:
    """Cuts off four DataNodes, so that the NameNodes find several dead at once."""
    links = [link for node in cluster.datanodes[-4:] for link in node.links]
    _disturb(cluster, links, "is_cut", UNTIL_DEAD_MS)


def _disturb(cluster: Cluster, links: list[Link], flag: str, delay_ms: int = 0) -> None:
    for one in links:
        setattr(one, flag, True)
        one.give_up()
    _later(cluster, lambda: [setattr(one, flag, False) for one in links], delay_ms)


# --- NameNodes ---


def fail_over(cluster: Cluster) -> None:
    cluster.fail_over(cluster.dice.pick(cluster.namenodes))


def restart_namenode(cluster: Cluster) -> None:
    namenode = cluster.dice.pick(cluster.namenodes)
    if cluster.dice.chance(0.7):
        cluster.image = image_of(namenode.state)
    cluster.restart(namenode)


def enter_safe_mode(cluster: Cluster) -> None:
    namenode = cluster.dice.pick(cluster.namenodes)
    namenode.ask("setSafeMode", pb.SetSafeModeRequestProto(action=pb.SAFEMODE_ENTER))
    leave = pb.SetSafeModeRequestProto(action=pb.SAFEMODE_LEAVE)
    _later(cluster, lambda: namenode.ask("setSafeMode", leave))


# --- operators ---


def _refresh(cluster: Cluster) -> None:
    for namenode in cluster.namenodes:
        cluster.operator.refresh(namenode)


def accept_loss(cluster: Cluster) -> None:
    """Ends the safe mode after a restore, and may delete a file that is not cut back yet."""
    active, ns = cluster.leader, cluster.leader.state.namespace
    if not (active.state.is_active and active.blocks.reconciler.bytes_in_future):
        return
    active.ask("setSafeMode", pb.SetSafeModeRequestProto(action=pb.SAFEMODE_FORCE_EXIT))
    for block_id in list(active.blocks.reconciler.grown.block_ids)[: cluster.dice.below(2)]:
        if (row := ns.row_of(active.blocks.status.inode_of(block_id) or 0)) != NO_ROW:
            active.ask("delete", pb.DeleteRequestProto(src=ns.path_of_row(row)))


def decommission(cluster: Cluster) -> None:
    excluded, node = cluster.operator.excluded, _some_node(cluster)
    if node in excluded or len(excluded) > 1:
        del excluded[0]
    else:
        excluded.append(node)
    _refresh(cluster)


def maintain(cluster: Cluster) -> None:
    maintained, node = cluster.operator.maintained, _some_node(cluster)
    if maintained.pop(node, None) is None:
        maintained[node] = cluster.dice.pick((cluster.clock.wall_ms() + 45_000, FOR_EVER_MS))
        if cluster.dice.chance(0.5):
            _later(cluster, lambda: _switch_off(cluster, node))
    _refresh(cluster)


def _switch_off(cluster: Cluster, node: DataNode) -> None:
    """The DataNode stays off until the faults end."""
    if cluster.has_faults:
        node.stop()
        cluster.works.end(node)


def change_includes(cluster: Cluster) -> None:
    operator, node = cluster.operator, _some_node(cluster)
    operator.included = [] if operator.included else [n for n in cluster.datanodes if n is not node]
    _refresh(cluster)


def mistype(cluster: Cluster) -> None:
    cluster.operator.mistype(cluster.leader, cluster.dice)


def relocate(cluster: Cluster) -> None:
    operator, dice, node = cluster.operator, cluster.dice, _some_node(cluster)
    operator.racks[node], operator.domains[node] = f"/r{dice.below(4)}", f"u{dice.below(4)}"
    operator.uses_script = dice.chance(0.3)
    _refresh(cluster)


WEIGHTS: dict[Callable[[Cluster], None], int] = {
    stop_datanode: 5,
    replace_datanode: 1,
    copy_disks: 1,
    fail_disk: 4,
    add_disk: 1,
    fill_disk: 1,
    move_between_disks: 2,
    corrupt_replicas: 3,
    change_load: 2,
    request_report: 6,
    trigger_report: 3,
    break_report: 2,
    mistype: 1,
    time_out_call: 3,
    lose_reply: 4,
    disturb_links: 3,
    lose_switch: 1,
    fail_over: 4,
    restart_namenode: 2,
    enter_safe_mode: 1,
    decommission: 4,
    maintain: 3,
    change_includes: 1,
    relocate: 2,
}
