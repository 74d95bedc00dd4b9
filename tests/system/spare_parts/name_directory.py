"""Adapter. The first of nn1's two name directories, which has images and edits."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from dataclasses import replace
from typing import ClassVar

from tests.support.real.mini_cluster import SMALL
from tests.support.real.small_disks import SmallDisk
from tests.system.spare_parts.name_disk import PROMPT, STORED, NameDisk, has_zeros, stored_files
from tests.system.spare_parts.table import Cell, Cells, Moment, Part, State, at_both_moments
from tests.system.witnesses import bean

INFO = "Hadoop:service=NameNode,name=NameNodeInfo"
FAILED, RESTORE = "name-directory-failed", "`hdfsd dfsadmin -restoreFailedStorage true`"
OF_A_DIRECTORY: Cells = {
    **at_both_moments(
        {
            State.ABSENT: Cell(FAILED, ("mount", RESTORE)),
            State.EMPTY: Cell(FAILED, (RESTORE,)),
            State.READ_ONLY: Cell(FAILED, ("repair the disk", RESTORE)),
            State.FULL: Cell(FAILED, ("free space", RESTORE)),
            State.DAMAGED: Cell(),
            State.OUTDATED: Cell(FAILED, (RESTORE,)),
        }
    ),
    (State.EMPTY, Moment.START): Cell(),
    (State.OUTDATED, Moment.START): Cell(),
}


def with_gate(cells: Cells, state: State, moment: Moment) -> Cells:
    return {**cells, (state, moment): replace(cells[state, moment], in_gate=True)}


class NameDirectory(Part):
    NAME = "name directory"
    CELLS = with_gate(OF_A_DIRECTORY, State.FULL, Moment.RUNNING)
    KEY: ClassVar[str] = "dfs.namenode.name.dir"
    PATTERNS: ClassVar[tuple[str, ...]] = STORED

    def set_up(self) -> None:
        self.request.getfixturevalue("loop_devices")
        self.spare = NameDisk(self.stack.enter_context(SmallDisk(self.root / "disk")))
        self.other = self.root / "name"
        keys = {
            "dfs.namenode.name.dir.hdfsd.nn1": self.other,
            f"{self.KEY}.hdfsd.nn1": f"{self.spare.directory},{self.other}",
        }
        self.start_cluster(*SMALL, keys=PROMPT | keys)

    @property
    def label(self) -> str:
        return str(self.spare.directory)

    def spoil(self, state: State, moment: Moment) -> None:
        cluster = self.cluster
        cluster.must("dfsadmin", "-restoreFailedStorage", "false")
        if state is State.OUTDATED:
            with cluster.frozen("nn1"):
                self.spare.remember()
        if state in (State.OUTDATED, State.DAMAGED):
            cluster.must("dfsadmin", "-rollEdits")
            self.wait_for_checkpoint("nn1")
            cluster.must("dfsadmin", "-rollEdits")
        # The pause keeps the NameNode from purging the files that are being damaged.
        pause = cluster.frozen("nn1") if state is State.DAMAGED else nullcontext()
        logged = len(cluster.log("nn1"))
        with cluster.without("nn1") if moment is Moment.START else pause:
            self.spare.spoil(state)
        if moment is Moment.START and state is State.OUTDATED:
            assert f"{self.label} is outdated, and gets" in cluster.log("nn1")[logged:]
        if moment is Moment.RUNNING and state is State.DAMAGED:
            # Otherwise the next checkpoints would purge the damaged images before any scan.
            cluster.wait_for("the repair", lambda: not has_zeros(self.spare.directory))

    def actions(self) -> Mapping[str, Callable[[], object]]:
        disk = self.spare.disk
        return {"mount": disk.mount, "repair the disk": disk.repair, "free space": disk.free}

    def end_state(self) -> None:
        """Waits for another checkpoint, because the last failover may have interrupted a purge and
        left an old image in only one of the directories."""
        self.wait_for_checkpoint("nn1")

    def is_whole(self) -> bool:
        """Returns whether the directory is in use, and has the same files as the other one."""
        statuses = json.loads(bean(self.cluster, "nn1", INFO)["NameDirStatuses"])
        own = stored_files(self.spare.directory, self.PATTERNS)
        try:
            others = stored_files(self.other, self.PATTERNS).items()
            has_all = all(own[name].read_bytes() == path.read_bytes() for name, path in others)
        except KeyError, FileNotFoundError:
            return False
        return self.label in statuses["active"] and has_all and not has_zeros(self.spare.directory)


PART = NameDirectory
