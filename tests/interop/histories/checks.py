"""Adapter. Starts our NameNode from a history in each way, and checks that it goes on working."""

from __future__ import annotations

import random
import traceback
from dataclasses import dataclass, field

from tests.interop.histories.dumps import Dump, block_ids, is_in_snapshot, is_within
from tests.interop.histories.our_side import OurNameNode
from tests.interop.histories.recording import STARTS, HadoopFailed, History, Oracle
from tests.interop.histories.rules import (
    DELETION,
    SAVED,
    block_added_in_hadoop,
    block_leaked_in_hadoop,
    differences,
    rule_for,
)


@dataclass(slots=True)
class Verdict:
    faults: list[str] = field(default_factory=list)
    """Each fault begins with its kind and a colon."""
    notes: set[str] = field(default_factory=set)
    """The rules that applied, the starts that were left out, and other facts that are counted."""


def snapshots_in(dump: Dump) -> list[str]:
    return sorted(path for path in dump if path.rpartition("/")[0].endswith("/.snapshot"))


def started(history: History, start: str) -> OurNameNode:
    image = history.image(start).read_bytes()
    namenode = OurNameNode(image, history.settings, is_strict=False)
    for segment in history.segments(start):
        namenode.replay(segment)
    return namenode


def check(
    history: History,
    oracle: Oracle | None,
    starts: tuple[str, ...] = STARTS,
    *,
    deletes: bool = True,
) -> Verdict:
    """Checks a history. Hadoop loads our images only if there is an oracle."""
    verdict = Verdict()
    if history.has_crashed_call:
        verdict.notes.add("a call crashed in Hadoop")
    if set(filter(is_in_snapshot, history.running)) != history.taken.keys():
        verdict.notes.add("a snapshot lost or gained a path in Hadoop")
    if not history.restarted:
        verdict.notes.add("left out: Hadoop fails on every start")
    for start, error in history.unloadable.items():
        verdict.notes.add(f"left out: Hadoop fails on {start}: {error.partition(':')[0]}")
    for start in starts:
        if start in history.restarted:
            verdict.notes.add(f"started from {start}")
            _Check(history, start, oracle, verdict).run(deletes)
    return verdict


@dataclass(slots=True)
class _Check:
    history: History
    start: str
    oracle: Oracle | None
    verdict: Verdict
    stage: str = "start"

    def run(self, deletes: bool) -> None:
        try:
            namenode = started(self.history, self.start)
            if namenode.repairs:
                self.verdict.notes.add(f"the loader repaired {self.start}")
            shown, theirs = namenode.dump(), self.history.restarted[self.start]
            unlisted = {path for path, entry in theirs.items() if "unlisted" in entry}
            self._compare(namenode.dump(unlisted) if unlisted else shown, theirs, self.start)
            self._check_kept_blocks(namenode, shown)
            self._check_leaks(namenode, shown)
            if deletes:
                self._delete_snapshots(namenode, shown)
        except HadoopFailed as error:
            self._fault(str(error))
        except Exception as error:  # noqa: BLE001 - one fault must not end the campaign.
            place = traceback.extract_tb(error.__traceback__)[-1].name
            self._fault(f"{type(error).__name__} in {place}: {error}")

    def _fault(self, text: str) -> None:
        self.verdict.faults.append(f"{self.start}, {self.stage}, {text}")

    def _compare(self, ours: Dump, theirs: Dump, source: str) -> None:
        for found in differences(ours, theirs):
            if rule := rule_for(found, self.history, source):
                self.verdict.notes.add(f"rule {rule}")
            else:
                running, taken = map(found.value_in, (self.history.running, self.history.taken))
                self._fault(f"{found} (before the restart {running}, when taken {taken})")

    def _delete_snapshots(self, namenode: OurNameNode, shown: Dump) -> None:
        order = snapshots_in(shown)
        random.Random(f"{self.history.seed} {self.start}").shuffle(order)
        for number, snapshot in enumerate(order):
            if number in (0, len(order) // 2):
                self._save(namenode, shown, self.oracle)
            self.stage = "deletion"
            root, name = snapshot.split("/.snapshot/")
            namenode.delete_snapshot(root, name, shown[root]["mtime"])
            rest = {p: entry for p, entry in shown.items() if not is_within(p, snapshot)}
            shown = namenode.dump()
            self._compare(shown, rest, DELETION)
            self._check_leaks(namenode, shown)
        self.stage = "end"
        ns = namenode.state.namespace
        if ns.inode_count != len(shown) + 1 or ns.snapshots.versions:
            self._fault(f"leaked inodes or states: {ns.inode_count} for {len(shown) + 1} paths")
        self._save(namenode, shown, None if order else self.oracle)

    def _check_leaks(self, namenode: OurNameNode, shown: Dump) -> None:
        hidden = namenode.block_ids() - block_ids(shown)
        if leaked := hidden and hidden - namenode.unfinished_ids(shown):
            self._fault(f"leaked blocks: {sorted(leaked)}")

    def _check_kept_blocks(self, namenode: OurNameNode, shown: Dump) -> None:
        theirs = self.history.restarted[self.start]
        for block_id in set(self.history.kept[self.start]) - namenode.block_ids():
            if block_leaked_in_hadoop(block_id, theirs):
                self.verdict.notes.add("rule block_leaked_in_hadoop")
            elif block_added_in_hadoop(block_id, shown, theirs, self.history):
                self.verdict.notes.add("rule block_added_in_hadoop")
            else:
                self._fault(f"dropped block: Hadoop keeps {block_id}")

    def _save(self, namenode: OurNameNode, shown: Dump, oracle: Oracle | None) -> None:
        self.stage = "own image"
        image = namenode.image()
        again = OurNameNode(image, self.history.settings, is_strict=True)
        for found in differences(again.dump(), shown):
            self._fault(str(found))
        if changed := again.block_ids() ^ namenode.block_ids():
            self._fault(f"other blocks: {sorted(changed)}")
        if oracle is not None:
            self.stage = "Hadoop on our image"
            theirs = oracle.shown_in(self.history, image, namenode.state.applied_txid)
            self._compare(shown, theirs, SAVED)
