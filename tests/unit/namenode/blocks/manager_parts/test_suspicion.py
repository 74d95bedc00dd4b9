from __future__ import annotations

from dataclasses import dataclass

import pytest

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.namenode.blocks.manager_parts.suspicion import PROBATION_MS, PROBES_MAX, RELAPSE_MS
from hdfsd.protocol.erasure.layout import Layout
from tests.unit.namenode.blocks.manager_parts.arrange import MB, open_block


@dataclass
class Link:
    pulse_ms: int
    heard_ms: int = 0
    is_lossy: bool = False


class Watched:
    """DataNodes that send pulses, or else heartbeats, unless they are silent."""

    def __init__(self, world, names="abc", pulse_ms=500, *, accepts=True):
        self.world, self.manager = world, world.manager
        self.links = {name: Link(pulse_ms) for name in names}
        self.probes = []
        self.accepts = accepts
        self._unanswered = {}
        for name, link in self.links.items():
            world.add_node(name)
            self.manager.suspicion.listen(f"uuid-{name}", link)
        self.run(1_000)

    def run(self, time_ms, silent="", lost=""):
        """Lets time pass, and returns the suspects. Lost machines also accept no probes."""
        world, suspicion = self.world, self.manager.suspicion
        for _ in range(time_ms // 100):
            world.now_ms += 100
            for name, link in self.links.items():
                if name not in silent + lost and world.now_ms % (link.pulse_ms or 3_000) == 0:
                    link.heard_ms = world.now_ms
            for node in suspicion.check(world.now_ms):
                self.probes.append(node.host)
                self._unanswered[node] = world.now_ms + suspicion.probe_ms
            for node, end_ms in list(self._unanswered.items()):
                accepted = self.accepts and node.host not in lost
                if accepted or world.now_ms >= end_ms:
                    del self._unanswered[node]
                    suspicion.probed(node, world.now_ms, accepted=accepted)
        return "".join(node.host for node in self.manager.datanodes.nodes() if node.suspect)

    def targets(self, **options):
        found = self.manager.targets.choose_targets(3, MB, writer="a", **options)
        return "".join(sorted(storage.node.host for storage in found))

    def first_for_reader(self):
        what = self.world.add_block()
        for name in self.links:
            self.world.received(name, what)
        located = self.manager.locations.located_block(what.block_id, 0, reader="a")
        return located.locs[0].id.hostName

    def log(self):
        return [event.text for event in self.manager.events.take(self.world.now_ms)]


@pytest.mark.parametrize("active", [True, False])
def test_a_datanode_is_suspected_after_three_missing_pulses_until_it_is_heard(worlds, active):
    cluster = Watched(worlds(active=active))
    assert cluster.run(1_400, silent="a") == ""
    assert cluster.run(100, silent="a") == "a"
    assert (cluster.targets(), cluster.first_for_reader() != "a") == ("bc", True)
    assert cluster.run(500) == ""
    assert cluster.targets() == "abc"
    suspected, cleared = (text for text in cluster.log() if "suspected" in text)
    assert suspected.endswith("(a, uuid-a) is suspected: it has been silent for 1500 ms")
    assert cleared.endswith("(a, uuid-a) is no longer suspected")
    assert cluster.probes == []


def test_a_datanode_with_slower_pulses_gets_more_time(world):
    cluster = Watched(world, pulse_ms=2_000)
    assert cluster.run(5_900, silent="a") == ""
    assert cluster.run(100, silent="a") == "a"


def test_a_pause_of_the_namenode_does_not_count(world):
    cluster = Watched(world)
    world.now_ms += 60_000
    assert cluster.run(1_000, silent="a") == ""
    assert not any("silent" in text for text in cluster.log())
    assert cluster.run(500, silent="a") == "a"


def test_none_is_suspected_when_most_fall_silent_one_after_the_other(world):
    cluster = Watched(world)
    cluster.run(500, silent="a")
    assert [cluster.run(100, silent="ab") for _ in range(30)] == [""] * 30
    assert sum("2 of 3 DataNodes seem silent" in text for text in cluster.log()) == 1
    assert cluster.run(500, silent="a") == "a"


def test_a_late_pulse_of_another_datanode_does_not_end_a_suspicion(world):
    cluster = Watched(world)
    cluster.run(2_000, silent="a")
    assert cluster.run(1_400, silent="ab") == "a"
    assert cluster.run(100, silent="ab") == ""


@pytest.mark.parametrize("early", [True, False])
@pytest.mark.parametrize("continues", [True, False])
def test_a_writer_that_needs_a_replacement_gets_the_datanode_back(worlds, early, continues):
    world = worlds(suspects_early=early, writers_continue=continues)
    cluster, targets = Watched(world), world.manager.targets

    def additional():
        existing = [world.storage("b"), world.storage("c")]
        return targets.choose_additional(1, MB, writer="b", existing=existing, excluded=["uuid-a"])

    assert (additional(), targets.awaits_return(["uuid-a"])) == ([], False)
    cluster.run(2_000, lost="a")
    assert (additional(), targets.awaits_return(["uuid-a"])) == ([], not continues)
    assert not targets.awaits_return([])
    cluster.run(60_000, lost="a")
    world.heartbeat("b")
    assert not targets.awaits_return(["uuid-a"])
    world.heartbeat("a")
    cluster.run(500)
    assert additional() == ([] if continues else [world.storage("a")])


@pytest.mark.parametrize("was_silent", [True, False])
def test_a_writer_waits_while_a_silent_datanode_connects_again(world, was_silent):
    """A connection that ends without an earlier silence shows that the DataNode has died."""
    cluster, manager = Watched(world), world.manager
    manager.heartbeats.connected("uuid-a", cluster.links["a"])
    cluster.run(2_000, lost="a" if was_silent else "")
    assert manager.heartbeats.disconnected("uuid-a", cluster.links["a"], world.now_ms)
    cluster.run(100, silent="a")
    assert manager.targets.awaits_return(["uuid-a"]) == was_silent
    cluster.run(60_000, lost="a")
    world.heartbeat("b")
    assert not manager.targets.awaits_return(["uuid-a"])


@pytest.mark.parametrize(
    ("lossy", "early", "suspects"), [("a", True, "a"), ("ab", True, ""), ("a", False, "")]
)
def test_a_link_that_loses_many_packets_counts_as_silence(worlds, lossy, early, suspects):
    cluster = Watched(worlds(suspects_early=early))
    for name in lossy:
        cluster.links[name].is_lossy = True
    assert cluster.run(100) == cluster.run(5_000) == suspects
    assert sum("its link loses many packets" in text for text in cluster.log()) == len(suspects)
    for name in lossy:
        cluster.links[name].is_lossy = False
    assert cluster.run(PROBATION_MS - 100) == suspects
    assert cluster.run(100) == ""


def test_a_probation_outlasts_a_new_connection(world):
    cluster = Watched(world)
    cluster.links["a"].is_lossy = True
    cluster.run(200)
    node = world.storage("a").node
    node.connected = False
    cluster.run(1_000)
    node.connected, cluster.links["a"] = True, Link(500, world.now_ms)
    world.manager.suspicion.listen("uuid-a", cluster.links["a"])
    assert cluster.run(1_000) == "a"
    node.connected = False
    assert cluster.run(PROBATION_MS) == ""


def test_a_relapse_needs_a_steady_time_to_be_forgiven(world):
    cluster = Watched(world)
    for expected in ("", "a"):
        cluster.run(2_000, silent="a")
        assert cluster.run(PROBATION_MS // 2) == expected
    cluster.run(1_000, silent="a")
    assert cluster.run(PROBATION_MS - 500) == "a"
    assert cluster.run(RELAPSE_MS + 1_000) == ""
    cluster.run(2_000, silent="a")
    assert cluster.run(500) == ""


def test_each_relapse_doubles_the_probation_until_a_quiet_minute_has_passed(world):
    cluster = Watched(world)
    for probations_s in ((10, 20, 40, 80, 80), (10,)):
        cluster.run(2_000, silent="a")
        assert cluster.run(500) == ""
        for seconds in probations_s:
            cluster.run(2_000, silent="a")
            assert (cluster.run(1_000 * seconds), cluster.run(500)) == ("a", "")
        cluster.run(RELAPSE_MS)


def test_a_broken_connection_does_not_hide_a_relapse(world):
    cluster = Watched(world)
    node = world.storage("a").node
    cluster.run(2_000, silent="a")
    node.connected = False
    cluster.run(1_000, silent="a")
    node.connected, cluster.links["a"] = True, Link(500, world.now_ms)
    world.manager.suspicion.listen("uuid-a", cluster.links["a"])
    assert cluster.run(1_000) == ""
    cluster.run(2_000, silent="a")
    assert cluster.run(PROBATION_MS // 2) == "a"


def test_a_probation_does_not_hide_the_loss_of_another_datanode(world):
    cluster = Watched(world)
    for _ in range(2):
        cluster.run(2_000, silent="a")
        cluster.run(500)
    assert cluster.run(1_500, silent="b") == "b"


def test_without_pulses_only_a_lost_machine_or_staleness_is_evidence(world):
    cluster = Watched(world, pulse_ms=0)
    assert cluster.run(1_700, lost="a") == "a"
    assert any(text.endswith("accepts no connection") for text in cluster.log())
    assert cluster.run(3_000) == ""
    assert cluster.run(25_000, silent="b") == ""
    assert cluster.run(5_000, silent="b") == "b"


def test_a_datanode_without_pulses_is_suspected_although_it_was_always_busy(world):
    cluster, link = Watched(world, "bc"), Link(0)
    world.add_node("a")
    cluster.links["a"] = link
    world.manager.suspicion.listen("uuid-a", link)
    for _ in range(30):
        link.heard_ms = world.now_ms
        cluster.run(100)
    assert cluster.probes == ["a"]
    assert cluster.run(2_000, lost="a") == "a"


def test_probes_that_have_never_succeeded_prove_nothing_and_are_rare(world):
    cluster = Watched(world, pulse_ms=0, accepts=False)
    assert cluster.run(20_000) == ""
    assert sorted(cluster.probes) == ["a", "b", "c"]


def test_a_large_cluster_gets_few_probes_and_the_silent_datanode_first(world):
    names = [f"n{number}" for number in range(100)]
    for name in names:
        world.add_node(name)
        world.manager.suspicion.listen(f"uuid-{name}", Link(0, 1_000 if name == "n70" else 1_400))
    for now_ms in range(1_100, 2_000, 100):
        assert len(chosen := world.manager.suspicion.check(now_ms)) <= PROBES_MAX
        assert (now_ms == 1_500) == ([node.host for node in chosen[:1]] == ["n70"])


def test_a_sites_own_stale_interval_replaces_pulses_and_probes(worlds):
    cluster = Watched(worlds(suspects_early=False, stale_interval_ms=10_000))
    assert cluster.run(9_900, lost="a") == ""
    assert cluster.run(100, lost="a") == "a"
    assert cluster.probes == []


def test_suspicion_can_be_turned_off(worlds):
    assert Watched(worlds(suspect_after_ms=0)).run(60_000, lost="a") == ""


@pytest.mark.parametrize(
    ("settings", "targets", "is_first"),
    [
        ({"avoid_suspects_for_read": False}, "bc", True),
        ({"avoid_suspects_for_write": False}, "abc", False),
        ({"placement": PlacementPolicy(stale_ratio_max=0.3)}, "abc", False),
        ({"replication_min": 3}, "abc", False),
    ],
)
def test_a_sites_settings_win(worlds, settings, targets, is_first):
    cluster = Watched(worlds(**settings))
    cluster.run(2_000, lost="a")
    assert (cluster.targets(), cluster.first_for_reader() == "a") == (targets, is_first)


def test_a_group_gets_a_suspect_only_for_its_data_units(world):
    cluster = Watched(world)
    cluster.run(2_000, lost="a")
    assert cluster.targets(layout=Layout("xor", 2, 1, MB)) == "bc"
    assert cluster.targets(layout=Layout("rs", 3, 2, MB)) == "abc"


def test_a_suspect_joins_no_pipeline_and_leads_no_recovery(world):
    cluster = Watched(world)
    what = open_block(world, "ab")
    world.now_ms += 100
    world.heartbeat("a")
    recoveries = world.manager.recoveries
    recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    cluster.run(2_000, lost="a")
    existing = [world.storage("b"), world.storage("c")]
    assert world.manager.targets.choose_additional(1, MB, writer="a", existing=existing) == []
    for _ in range(3):
        recoveries.reassign_recoveries(world.now_ms)
        (recovering,) = world.heartbeat("b")[0].recoveryCmd.blocks
        assert len(recovering.block.locs) == 2, "its replica is kept if it answers after all"
        recoveries.start_recovery(what.block_id, 1006, world.now_ms)


def test_suspicion_neither_copies_nor_deletes(world):
    cluster = Watched(world, "abcd")
    what = world.add_block()
    for name in "abc":
        world.received(name, what)
    assert cluster.run(2_000, lost="a") == "a"
    assert world.obey("a") + world.obey("a") == []
    assert (world.holders(what), world.counts(what).live) == (["a", "b", "c"], 3)


def test_a_datanode_that_is_known_to_be_away_is_not_suspected(world):
    cluster = Watched(world)
    world.manager.heartbeats.stop_announced(world.registrations["a"], world.now_ms)
    assert cluster.run(2_000, lost="ab") == "b"
