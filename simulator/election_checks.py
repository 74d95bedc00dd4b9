"""Driver. Checks elections and checkpoints of a simulated cluster while faults occur.

- F1: only the holder of the lock writes the breadcrumb.
- F2: before the breadcrumb is written, a NameNode that was active when the lock was taken is no
  longer active. This is checked only where fencing can't fail (`shell(kill)`).
- F3: a NameNode that gets an epoch while its controller holds the lock is named by the breadcrumb,
  so that the next controller knows which node to fence.
- F4: an image is written after the configured number of transactions, not more often.

An operator who forces a NameNode to be active bypasses F2 and F3, so they are not checked if the
mix includes that. Both checks ignore a NameNode that began to become active when its controller did
not hold the lock: as in Hadoop, a request to become active may be executed late, after another
connection asked the NameNode to be standby. No breadcrumb names it then; the epoch of the next
writer fences it. Such a request may also arrive when its controller has won the lock again, so each
breadcrumb excuses one epoch.
"""

from __future__ import annotations

from hdfsd.failover.target import LOST_BREADCRUMB, decode
from hdfsd.namenode.state.allowed_calls import HAState
from simulator.cluster import Cluster
from simulator.ports.coordination import Claim

ROOM_BYTES = 1 << 21
"""The free space below which a NameNode may fail to keep the image that it wrote."""


class ElectionChecker:
    """An observer of breadcrumbs, epochs and images, which reports violations to the cluster's
    checker."""

    def __init__(self, cluster: Cluster, *, forced: bool, fencing_kills: bool) -> None:
        """Attaches the checker to a cluster. With `forced`, operators make NameNodes active without
        their controllers."""
        self._cluster = cluster
        self._forced = forced
        self._fencing_kills = fencing_kills
        self._images: dict[tuple[str, int], int] = {}
        """The number of images that a server has written, by NameNode and id of the server."""
        self._rightful: dict[str, bool] = {}
        """Whether each NameNode's controller has held the lock since the NameNode began to become
        active."""
        self._awaited: set[str] = set()
        """The NameNodes that have got no epoch since their controller wrote its last breadcrumb."""
        cluster.locks.on_claim = self._claimed
        cluster.checker.on_new_writer = self._epoch_granted
        cluster.on_image = self._wrote_image

    def _claimed(self, claim: Claim) -> None:
        self._awaited.add(claim.machine)
        if not claim.holds_lock:
            self._report_violation("F1", f"{claim.machine} writes its breadcrumb without the lock")
        if not self._fencing_kills or self._forced:
            return
        for name in self._cluster.actives():
            host = self._cluster.machines[name].host
            granted_before = (
                self._cluster.checker.granted_s.get(host.ip, 0.0) < self._cluster.locks.held_since_s
            )
            if name != claim.machine and granted_before and self._rightful.get(name, True):
                self._report_violation("F2", f"{claim.machine} takes over while {name} is active")

    def _epoch_granted(self, ip: str) -> None:
        cluster = self._cluster
        name = cluster.world.name_of(ip)
        state = cluster.state_of(name)
        if state is None or not state.in_transition:
            # This is an old request that was stuck in a paused JournalNode: no writer will use this
            # epoch.
            return
        began_ms = cluster.namenodes[name].lifecycle.last_began_ms
        takes_ms = cluster.machines[name].clock.now_ms() - began_ms
        held_ms = (cluster.world.loop.time() - cluster.locks.held_since_s) * 1000
        self._rightful[name] = cluster.locks.holding_machine == name and takes_ms <= held_ms + 1
        was_awaited = name in self._awaited
        self._awaited.discard(name)
        if self._forced or not self._rightful[name]:
            return
        crumb = cluster.locks.breadcrumb
        named = "nobody"
        if crumb is not None and crumb.data != LOST_BREADCRUMB:
            named = decode(crumb.data, "the breadcrumb").namenodeId
        if named != name and was_awaited:
            self._rightful[name] = False
        elif named != name:
            self._report_violation(
                "F3", f"{name} has a new epoch, and the breadcrumb names {named}"
            )

    def _wrote_image(self, name: str) -> None:
        cluster = self._cluster
        state, server = cluster.state_of(name), cluster.namenodes[name]
        platter = cluster.machines[name].platter
        roomy = platter.capacity_bytes - platter.used_bytes > ROOM_BYTES
        if state is None or state.ha_state is HAState.ACTIVE or not roomy:
            return
        life = (name, id(server))
        self._images[life] = self._images.get(life, 0) + 1
        every = int(cluster.options["dfs.namenode.checkpoint.txns"])
        # A transition interrupts a running checkpoint, which is then started again.
        begun_anew = 2 * len(server.lifecycle.timeline)
        applied = state.applied_txid - cluster.loaded_txid(name)
        if self._images[life] > 1 + begun_anew + applied // every:
            self._report_violation(
                "F4", f"{name} wrote {self._images[life]} images of {applied} edits"
            )

    def _report_violation(self, invariant: str, what: str) -> None:
        self._cluster.checker.report_violation(invariant, what)
