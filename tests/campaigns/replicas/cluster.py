"""The NameNodes and model DataNodes of one seed, and the passing of their time."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import count

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.datanodes import Storage
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import hdfs
from simulator.ports.randomness import SimDice
from tests.campaigns.replicas.datanode import DataNode
from tests.campaigns.replicas.history import first_image
from tests.campaigns.replicas.link import Link
from tests.campaigns.replicas.namenode import NameNode
from tests.campaigns.replicas.safety import check_departures, check_lost_disks
from tests.campaigns.replicas.site import BLOCK_BYTES, draw_site
from tests.campaigns.replicas.site_files import Operator
from tests.campaigns.replicas.wanted import Wanted, wanted_in
from tests.campaigns.replicas.works import Works
from tests.support.fakes.clocks import ManualClock
from tests.support.fakes.small_namenode import FrameLog


class Cluster:
    def __init__(self, dice: SimDice) -> None:
        self.dice = dice
        self.site = site = draw_site(dice)
        self.clock, self.works, self.journal = ManualClock(1_000_000), Works(dice), FrameLog()
        self.has_faults = True
        self.undoes_finalizing = dice.fork("finalizing").chance(0.4)
        """Whether a power cut may hit a DataNode right after the end of a block."""
        self.damaged: set[BlockId] = set()
        """The blocks of which a fault has destroyed a replica. No other block may be lost."""
        self.given_up: set[BlockId] = set()
        """The blocks in which a recovery has found no data. Standbys don't judge their remains."""
        self.cache_wishes: dict[BlockId, int] = {}
        self.snapshots: list[str] = []
        self.names = count()
        self.datanodes = [self._new_datanode(number) for number in range(site.datanodes)]
        self.operator = Operator(site, self.datanodes)
        self.image = first_image(site, self.journal, self.datanodes, self.damaged, dice)
        self.namenodes = [self._new_namenode() for _ in range(site.namenodes)]
        for node in self.datanodes:
            node.links = [Link(self, node, namenode) for namenode in self.namenodes]
        self.leader = self.namenodes[0]
        """The NameNode that is active, or is becoming so."""
        self._wanted: tuple[int, dict[BlockId, Wanted]] = -1, {}
        self._decommissioned: set[str] = set()
        self._on_failed_disks: dict[Storage, int] = {}
        self._lag = dice.pick((0.0, 0.5, 0.9, 1.0))
        self.works.slowness = dice.pick((0.0, 0.02, 0.1, 0.3))
        self.fail_over(self.leader)

    def _new_datanode(self, number: int) -> DataNode:
        dice = self.dice
        cache_bytes = dice.pick((0, 2 * BLOCK_BYTES, 1 << 30))
        node = DataNode(number, dice, is_hadoop=dice.chance(0.3), cache_bytes=cache_bytes)
        for kind in (hdfs.DISK, *self.site.storage_types):
            if not node.disks or dice.chance(0.7):
                node.add_disk(kind)
        return node

    def _new_namenode(self) -> NameNode:
        dice = self.dice.fork(f"namenode {next(self.names)}")
        made = NameNode(self.site.settings, self.image, self.journal, self.works, self.clock, dice)
        self.operator.refresh(made)
        return made

    @property
    def serving(self) -> NameNode | None:
        return self.leader if self.leader.state.is_serving else None

    def links_of(self, namenode: NameNode) -> list[Link]:
        at = self.namenodes.index(namenode)
        return [node.links[at] for node in self.datanodes]

    def nodes_of(self, infos: Iterable[hdfs.DatanodeInfoProto]) -> list[DataNode | None]:
        """Finds DataNodes by their descriptions. One that was replaced is None."""
        by_uuid = {node.uuid: node for node in self.datanodes}
        return [by_uuid.get(info.id.datanodeUuid) for info in infos]

    def wanted(self) -> dict[BlockId, Wanted]:
        """Returns the finished blocks of the leader's current files."""
        state = self.leader.state
        if self._wanted[0] != state.applied_txid:
            self._wanted = state.applied_txid, wanted_in(state.namespace, with_snapshots=False)
        return self._wanted[1]

    def create_snapshot(self, active: NameNode) -> None:
        name = f"s{next(self.names)}"
        active.ask("allowSnapshot", pb.AllowSnapshotRequestProto(snapshotRoot="/"))
        active.ask(
            "createSnapshot", pb.CreateSnapshotRequestProto(snapshotRoot="/", snapshotName=name)
        )
        self.snapshots.append(name)

    def fail_over(self, successor: NameNode) -> None:
        self.leader.become_standby()
        self.leader = successor
        successor.end_role()
        self.works.start(successor.become_active(), successor.role)

    def restart(self, namenode: NameNode) -> None:
        """Replaces a NameNode by one that starts from `image`."""
        links, at = self.links_of(namenode), self.namenodes.index(namenode)
        namenode.stop()
        self.namenodes[at] = started = self._new_namenode()
        for link in links:
            link.give_up()
            link.namenode = started
        if self.leader is namenode:
            self.fail_over(self.dice.pick(self.namenodes))

    def tick(self, time_ms: int, turns: int, between: Callable[[], None] = lambda: None) -> None:
        """Lets time pass. `between` may cause an event after any step of long work."""

        def after_step() -> None:
            self._check_safety()
            between()

        self.clock.ms += time_ms
        links = [link for node in self.datanodes for link in node.links]
        self.dice.shuffle(links)
        for link in links:
            link.tick()
            self._check_safety()
        for namenode in self.namenodes:
            self._watch_datanodes(namenode)
            lags = self.has_faults and self.dice.chance(self._lag)
            namenode.start_round(follows=not lags and namenode is not self.leader)
        after_step()
        self.works.run(turns, after_step)

    def _check_safety(self) -> None:
        for namenode in self.namenodes:
            check_lost_disks(namenode, self._on_failed_disks)
        if self.leader.state.is_active and (self.operator.excluded or self._decommissioned):
            check_departures(self, self.leader, self._decommissioned)

    def _watch_datanodes(self, namenode: NameNode) -> None:
        suspicion = namenode.blocks.suspicion
        for probed in suspicion.check(self.clock.ms):
            (link,) = (one for one in self.links_of(namenode) if one.node.ip == probed.ip)
            suspicion.probed(probed, self.clock.ms, accepted=link.is_open)
