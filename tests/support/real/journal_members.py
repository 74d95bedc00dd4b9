"""A nameservice with spare JournalNodes, for changes of its set of JournalNodes."""

from __future__ import annotations

import json
from typing import Any

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HDFSD, NAMESERVICE, Hadoop
from tests.support.real.commands import run_hdfsd

FIRST, SPARE = ("jn0", "jn1", "jn2"), ("jn3", "jn4", "jn5")


class ChangingCluster(MixedCluster):
    """Two NameNodes and six JournalNodes, of which the site file names the first three."""

    def __init__(self, hadoop: Hadoop) -> None:
        super().__init__(hadoop, dict.fromkeys((*FIRST, *SPARE, "nn1", "nn2"), HDFSD))
        self.configure(*FIRST)

    def configure(self, *names: str) -> None:
        nodes = ";".join(map(self.at, names))
        self.hdfs_site["dfs.namenode.shared.edits.dir"] = f"qjournal://{nodes}/{NAMESERVICE}"
        self.conf = self.conf_of("client")

    def hdfsd(self, *words: str, code: int | None = 0) -> str:
        """Runs a command in which names stand for their addresses, and returns all its output."""
        words = tuple(self.at(word) if word.startswith("jn") else word for word in words)
        done = run_hdfsd("--config", str(self.conf), *words)
        output = (done.stdout + done.stderr).decode()
        assert code in (None, done.returncode), output
        return output

    def members(self) -> dict[str, Any]:
        return dict(json.loads(self.hdfsd("journal", "members", "--json")))

    def activate(self, namenode: str) -> None:
        self.hdfsd("haadmin", "-transitionToActive", "--forceactive", namenode)
