"""Adapter. The long tasks of an operator, which must reach their goals in spite of faults.

A fault may end a command with an error. The operator then runs it again, as the manual says. Each
task returns the amount of work that it has done.
"""

from __future__ import annotations

import json
import random
import re
import time
from collections import Counter
from collections.abc import Callable, Container
from concurrent.futures import Future
from pathlib import Path

from hdfsd.testing import Cluster
from hdfsd.tools.console.command_lines import RESTORED_ROLES
from tests.chaos.modelled_files import TOP
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import SingleSite
from tests.support.real.small_volumes import BY_POOL
from tests.support.waiting import wait_for
from tests.system.witnesses import record_of

KEY, ZONE = "chaos", f"{TOP}/zone"
GOAL_S = 300
NOTHING_MORE_TO_MOVE = (0, 253, 254)
BALLAST, BALLAST_BLOCK_BYTES = "/ballast", 128 << 10
BALLAST_DATA = random.Random(0).randbytes(20 * BALLAST_BLOCK_BYTES)
"""A file that makes three DataNodes 4 % fuller than the others."""


class Operator:
    def __init__(self, cluster: Cluster, excluded: Path, directory: Path) -> None:
        """`excluded` is the file of dfs.hosts.exclude, and `directory` gets the backups."""
        self._cluster = cluster
        self._excluded = excluded
        self._directory = directory
        self._passphrase = directory / "passphrase"
        self._passphrase.write_text("a passphrase for the chaos test\n")
        self._secret = ("--passphrase-file", str(self._passphrase))
        self._last_output = ""
        self._plan_count = self._backup_count = 0
        self.counts: Counter[str] = Counter()
        self.client: Future[None] | None = None
        """The client's work. Its failure ends each wait, because some tasks depend on it."""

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

    def until[T](self, goal: str, holds: Callable[[], T]) -> T:
        def result() -> T:
            if self.client is not None and self.client.done():
                self.client.result()
            return holds()

        found: T = wait_for(goal, result, GOAL_S, lambda: self._last_output)
        return found

    def must(self, *words: str, codes: Container[int] = (0,)) -> str:
        return self.until(" ".join(words), lambda: self.attempt(*words, codes=codes))

    def decommission(self) -> int:
        """Retires the last DataNode and puts it back into service. Counts its replicas."""
        address = record_of(self._cluster).plan.of_role("datanode")[-1].address("data")
        report = self._set_state(str(address), f"{address}\n", "Decommissioned")
        self._set_state(str(address), "", "Normal")
        return _total(r"Num of Blocks: (\d+)", report)

    def _set_state(self, address: str, excluded: str, state: str) -> str:
        """Returns the DataNode's part of the report that shows the new state."""
        self._excluded.write_text(excluded)
        self.must("dfsadmin", "-refreshNodes")

        def part() -> str:
            report = self.attempt("dfsadmin", "-report")
            own = report.partition(f"Name: {address} ")[2].partition("\n\n")[0]
            return own if f"Decommission Status : {state}\n" in own else ""

        return self.until(f"{address} is {state}", part)

    def change_journalnodes(self) -> int:
        """Retires two of the five JournalNodes, and adds them again. Counts the changes."""
        self.until("journal remove", lambda: self._change_members("remove") == 3)
        self.until("journal add", lambda: self._change_members("add") == 5)
        return 2

    def _change_members(self, verb: str) -> int:
        """Returns the number of members afterwards, or 0 while a change is unfinished."""
        addresses = [str(node.address) for node in self._cluster.journalnodes[-2:]]
        if not self.attempt("journal", verb, *addresses):
            self.attempt("journal", "resume")
        namenode = ("--config", str(self._cluster.conf_dir / "nn1"))
        output = self.must(*namenode, "journal", "members")
        members = re.findall(r"Members \(version \d+\): (.*)", output)
        return 0 if "change to" in output else "".join(members).count(":")

    def reencrypt(self) -> int:
        """Gives the zone's files a new version of their key. Counts the files."""
        self.must("key", "roll", KEY)
        self.must("crypto", "-reencryptZone", "-start", "-path", ZONE)

        def ended() -> list[str]:
            rows = self.attempt("crypto", "-listReencryptionStatus")
            return rows.partition(" Completed ")[2].partition("\n")[0].split()

        # The columns are the key version, a date and time, "false", a date and time, and counts.
        files, failures = self.until("the re-encryption ends", ended)[6:8]
        assert failures == "0", self._last_output
        return int(files)

    def balance(self) -> int:
        """Overloads three DataNodes, and lets the balancer relieve them of any blocks that it
        chooses. Counts the moved replicas."""
        fs, nodes = self._cluster.fs, record_of(self._cluster).plan.of_role("datanode")[:3]
        favored = [str(node.address("data")) for node in nodes]
        with fs.open(BALLAST, "wb", block_size=BALLAST_BLOCK_BYTES, favored_nodes=favored) as file:
            file.write(BALLAST_DATA)
        words = ("balancer", *BY_POOL, "-threshold", "1", "-idleiterations", "1")
        self.until("the usage is reported", lambda: "Would move" in self.attempt(*words, "--plan"))
        output = self.must("--loglevel", "INFO", *words, codes=NOTHING_MORE_TO_MOVE)
        assert fs.cat_file(BALLAST) == BALLAST_DATA
        fs.rm_file(BALLAST)
        return output.count("Successfully moved")

    def move(self) -> int:
        """Runs the mover, for which the client's renames leave work. Counts the moved replicas."""
        output = self.must("mover", "-p", TOP, codes=NOTHING_MORE_TO_MOVE)
        return _total(r"Moved (\d+) replicas", output)

    def balance_disks(self) -> int:
        """Moves the replicas of the next DataNode from its first volume to its second, and counts
        them."""
        nodes = self._cluster.datanodes
        node = nodes[self._plan_count % len(nodes)]
        self._plan_count += 1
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

        def final_state() -> str:
            state = self.attempt("diskbalancer", "-query", str(node.address), "-v")
            if "NO_PLAN" in state:  # The DataNode has restarted.
                self.attempt("diskbalancer", "-execute", path.as_uri())
            return state if "PLAN_DONE" in state else ""

        return _total(r'"blocksCopied" : (\d+)', self.until("the plan is done", final_state))

    def back_up(self) -> Path:
        """Creates a backup and returns its directory."""
        self._backup_count += 1
        backup = self._directory / f"backup{self._backup_count}"
        kms = ("--kms-conf", str(self._cluster.conf_dir / "kms"))
        assert "warning" not in self.must("backup", "create", str(backup), *self._secret, *kms)
        return backup

    def lengths_in(self, backup: Path) -> dict[str, int]:
        """Restores a backup for a separate NameNode, and returns the files that it lists below TOP,
        also those of snapshots."""
        root = backup.with_suffix(".restored")
        output_of(
            run_hdfsd("backup", "restore", str(backup), *self._secret, "--to", str(root), "--yes")
        )
        (name_dir,) = root.glob("*/name")
        with SingleSite(root, {"dfs.namenode.name.dir": name_dir}) as site:
            site.start("namenode")
            rows = site.must("dfs", "-ls", "-R", TOP, f"{TOP}/.snapshot").splitlines()
        return {row.split()[-1]: int(row.split()[4]) for row in rows if row.startswith("-")}

    def restore(self, backup: Path) -> None:
        """Replaces all metadata and the key store of the stopped cluster with a backup."""
        for daemon in self._cluster.daemons:
            if daemon.role in RESTORED_ROLES:
                data = self._cluster.directory / "data" / daemon.id
                data.rename(self._directory / f"old-{daemon.id}")
                site = ("--config", str(self._cluster.conf_dir / daemon.id))
                role = ("--role", daemon.role, "--yes")
                output_of(run_hdfsd(*site, "backup", "restore", str(backup), *self._secret, *role))


def _total(pattern: str, text: str) -> int:
    return sum(map(int, re.findall(pattern, text)))


def _version_file(volume: Path) -> dict[str, str]:
    """Reads a volume's VERSION file, which is away while a fault has broken the volume."""
    path = volume / "current/VERSION"
    wait_for(f"{path} is there", path.exists)
    return dict(re.findall(r"^(\w+)=(.*)", path.read_text(), re.MULTILINE))
