"""Adapter. Follows the steps that `hdfsd migrate check` prints.

Each printed command and check is run. Only `--daemon start|stop|status` is carried out by the
harness, which has to own the processes.
"""

from __future__ import annotations

import re
import shlex
import sys
import time
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from tests.interop.clusters import Cluster
from tests.interop.hadoop import HADOOP, HDFSD
from tests.support.real.commands import IGNORE_SPACE, run_hdfsd
from tests.support.waiting import wait_for

PATIENCE_S = 300
Json = Mapping[str, Any]


class DaemonExited(AssertionError):
    """A check fails, and a NameNode has exited."""


class Operator:
    """Carries out steps in the JSON form of `hdfsd migrate check`."""

    def __init__(
        self,
        site: Cluster,
        let_clients_work: Callable[[], object] = lambda: None,
        pause_striping: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> None:
        self._site, self._let_clients_work = site, let_clients_work
        self._pause_striping = pause_striping

    def hdfsd(self, *words: str) -> tuple[int, str]:
        """Runs a command on the operator's machine. Returns its exit code and all its output."""
        conf = str(self._site.conf_of("operator" if self._site.named("jn") else "nn"))
        done = run_hdfsd("--config", conf, *words, cwd=self._site.local, timeout=PATIENCE_S)
        return done.returncode, (done.stdout + done.stderr).decode()

    def follow(self, steps: list[Json]) -> None:
        for step in steps:
            for datanode in self._site.named("dn") if step["host"] == "each DataNode" else [""]:
                sys.stdout.write(f"{time.strftime('%X')} {step['title']} {datanode}\n")
                must_pause = "pause Java's writers of striped files" in step["title"]
                with self._pause_striping() if must_pause else nullcontext():
                    for command in step["commands"]:
                        self._run(command, step["member"], datanode)
                self._let_clients_work()
                for check in step["checks"]:
                    self._await(check, step["whileFailing"], datanode)
                self._let_clients_work()

    def _run(self, command: str, member: str, datanode: str) -> None:
        site = self._site
        if not (control := re.search(r"(hdfsd?) --daemon (\w+) (\w+)", command)):
            code, said = self._hdfsd(command, datanode)
            assert code == 0, f"{command}: {said}"
            return
        program, action, daemon = control.groups()
        journalnodes = {site.at(name): name for name in site.named("jn")}
        names = {
            "namenode": member or "nn",
            "secondarynamenode": "secondary",
            "zkfc": f"zkfc-{member}",
            "datanode": datanode,
        }
        name = names.get(daemon) or journalnodes[member]
        kind = HDFSD if program == "hdfsd" else HADOOP
        if action == "start":
            assert not site.is_running(name)
            site.kind_of[name] = kind
            site.launch(name)  # Like `--daemon start`, this does not wait: the checks must.
            return
        assert site.kind_of[name] == kind
        if action == "stop":
            site.stop(name)
        else:
            site.processes[name].wait(PATIENCE_S)

    def _hdfsd(self, command: str, datanode: str) -> tuple[int, str]:
        if datanode:
            ports = self._site.ports[datanode]
            for word, value in ("IPC_PORT", ports["rpc"]), ("WEB_PORT", ports["http"]):
                command = command.replace(word, str(value))
        program, *words = shlex.split(command.replace("HOST", "localhost"))
        assert program == "hdfsd"
        return self.hdfsd(*words, *(IGNORE_SPACE if words == ["doctor"] else ()))

    def _await(self, check: Json, while_failing: str, datanode: str) -> None:
        said = [""]

        def passes() -> bool:
            said[0] = self._hdfsd(check["command"], datanode)[1]
            if check["prints"] in said[0] and not (check["lacks"] and check["lacks"] in said[0]):
                return True
            if not all(map(self._site.is_running, self._site.named("nn"))):
                raise DaemonExited(self._site.processes.ends_of_logs())
            if while_failing:
                said[0] += self._hdfsd(while_failing, datanode)[1]
            (self._site.root / "failed-check").write_text(f"{check}\n{said[0]}")
            time.sleep(1)  # Each check costs the daemons several logins.
            return False

        wait_for(str(check), passes, PATIENCE_S, lambda: said[0])
