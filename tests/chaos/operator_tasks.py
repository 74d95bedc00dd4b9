"""Adapter. The long tasks of an operator, which must reach their goals in spite of faults.

A fault may end a command with an error. The operator then runs it again, as the manual says.
"""

from __future__ import annotations

import json
import re
import time
from collections import Counter
from collections.abc import Callable, Container
from pathlib import Path

from hdfsd.testing import Cluster
from tests.chaos.modelled_files import TOP
from tests.support.real.commands import run_hdfsd
from tests.support.real.small_volumes import BY_POOL
from tests.support.waiting import wait_for
from tests.system.witnesses import record_of

KEY, ZONE = "chaos", f"{TOP}/zone"
GOAL_S = 300
NOTHING_MORE_TO_MOVE = (0, 253, 254)


class Operator:
    def __init__(self, cluster: Cluster, excluded: Path, directory: Path) -> None:
        """`excluded` is the file of dfs.hosts.exclude, and `directory` gets the backups."""
        self._cluster = cluster
        self._excluded = excluded
        self._directory = directory
        self._passphrase = directory / "passphrase"
        self._passphrase.write_text("a passphrase for the chaos test\n")
        self._last_output = ""
        self.counts: Counter[str] = Counter()

    def attempt(self, *words: str, codes: Container[int] = (0,)) -> str:
        """Returns the output of a command, or "" if its exit code is not among `codes`."""
        done = run_hdfsd(*words, env=self._cluster.env, timeout=GOAL_S)
        output = (done.stdout + done.stderr).decode()
        self._last_output = f"{words}: exit code {done.returncode}\n{output[-2000:]}"
        assert "Traceback" not in output, self._last_output
        if done.returncode in codes:
            return output or "\n"
        self.counts["repeated commands"] += 1
        return ""

    def until(self, goal: str, holds: Callable[[], object]) -> object:
        return wait_for(goal, holds, GOAL_S, lambda: self._last_output)

    def must(self, *words: str, codes: Container[int] = (0,)) -> str:
        return str(self.until(" ".join(words), lambda: self.attempt(*words, codes=codes)))

    def decommission(self) -> None:
        """Empties the last DataNode, and puts it back into service."""
        address = record_of(self._cluster).plan.of_role("datanode")[-1].address("data")
        self._set_state(str(address), f"{address}\n", "Decommissioned")
        self._set_state(str(address), "", "Normal")
        self.counts["decommissions"] += 1

    def _set_state(self, address: str, excluded: str, state: str) -> None:
        self._excluded.write_text(excluded)
        self.must("dfsadmin", "-refreshNodes")
        pattern = re.compile(rf"{address} .*?Decommission Status : ([\w ]+)", re.DOTALL)
        self.until(
            f"{address} is {state}",
            lambda: pattern.findall(self.attempt("dfsadmin", "-report"))[:1] == [state],
        )

    def change_journalnodes(self) -> None:
        """Retires two of the five JournalNodes, and adds them again."""
        self.until("journal remove", lambda: self._change_members("remove") == 3)
        self.until("journal add", lambda: self._change_members("add") == 5)
        self.counts["changes of JournalNodes"] += 2

    def _change_members(self, verb: str) -> int:
        """Returns the number of members afterwards, or 0 while a change is unfinished."""
        addresses = [str(node.address) for node in self._cluster.journalnodes[-2:]]
        if not self.attempt("journal", verb, *addresses):
            self.attempt("journal", "resume")
        namenode = ("--config", str(self._cluster.conf_dir / "nn1"))
        output = self.must(*namenode, "journal", "members")
        members = re.findall(r"Members \(version \d+\): (.*)", output)
        return 0 if "change to" in output else "".join(members).count(":")

    def reencrypt(self) -> None:
        self.must("key", "roll", KEY)
        self.must("crypto", "-reencryptZone", "-start", "-path", ZONE)
        self.until(
            "the re-encryption ends",
            lambda: "Completed" in self.attempt("crypto", "-listReencryptionStatus"),
        )
        self.counts["re-encryptions"] += 1

    def balance(self) -> None:
        words = (
            "--loglevel",
            "INFO",
            "balancer",
            *BY_POOL,
            "-threshold",
            "1",
            "-idleiterations",
            "1",
        )
        output = self.must(*words, codes=NOTHING_MORE_TO_MOVE)
        self.counts["runs of the balancer"] += 1
        self.counts["replicas that the balancer moved"] += output.count("Successfully moved")

    def move(self) -> None:
        output = self.must("mover", "-p", TOP, codes=NOTHING_MORE_TO_MOVE)
        moved = re.findall(r"Moved (\d+) replicas", output)
        self.counts["replicas that the mover moved"] += sum(map(int, moved))

    def balance_disks(self) -> None:
        """Moves the replicas of one DataNode from its first volume to its second."""
        node = self._cluster.datanodes[self.counts["plans of the disk balancer"] % 2]
        source, target = (_version_file(Path(path)) for path in node.dirs[:2])
        host, _, port = str(node.address).rpartition(":")
        step = {
            "sourceVolume": {"uuid": source["storageID"]},
            "destinationVolume": {"uuid": target["storageID"]},
            "bytesToMove": 1 << 30,
        }
        plan = {
            "volumeSetPlans": [step],
            "nodeName": host,
            "nodeUUID": source["datanodeUuid"],
            "port": int(port),
            "timeStamp": int(time.time() * 1000),
        }
        path = self._directory / "plan.json"
        path.write_text(json.dumps(plan))
        self.must("diskbalancer", "-execute", path.as_uri())

        def is_done() -> bool:
            state = self.attempt("diskbalancer", "-query", str(node.address))
            if "NO_PLAN" in state:  # The DataNode has restarted.
                self.attempt("diskbalancer", "-execute", path.as_uri())
            return "PLAN_DONE" in state

        self.until("the plan is done", is_done)
        self.counts["plans of the disk balancer"] += 1

    def back_up(self) -> Path:
        """Creates a backup, verifies and restores it, and returns the restored directory."""
        self.counts["backups"] += 1
        backup, restored = (
            self._directory / f"{kind}{self.counts['backups']}" for kind in ("backup", "restored")
        )
        secret = ("--passphrase-file", str(self._passphrase))
        kms = ("--kms-conf", str(self._cluster.conf_dir / "kms"))
        self.must("backup", "create", str(backup), *secret, *kms)
        self.must("backup", "verify", str(backup), *secret)
        self.must("backup", "restore", str(backup), "--to", str(restored), *secret, "--yes")
        return restored


def _version_file(volume: Path) -> dict[str, str]:
    """Reads a volume's VERSION file, which is away while a fault has broken the volume."""
    path = volume / "current/VERSION"
    wait_for(f"{path} is there", path.exists)
    return dict(re.findall(r"^(\w+)=(.*)", path.read_text(), re.MULTILINE))
