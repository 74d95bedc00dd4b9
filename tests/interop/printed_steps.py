"""Adapter. Follows the steps that `hdfsd migrate check` prints.

Each printed command and check is run. Only `--daemon start|stop|status` and `hadoop-daemon.sh` are
carried out by the harness, which has to own the processes.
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
CONTROL = re.compile(r"(hdfsd? --daemon|hadoop-daemon\.sh) (\w+) (\w+)([^;]*)")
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
        self._stopped: set[str] = set()

    def hdfsd(self, *words: str) -> tuple[int, str]:
        """Runs a command on the operator's machine. Returns its exit code and all its output."""
        conf = str(self._site.conf_of("operator" if self._site.named("jn") else "nn"))
        done = run_hdfsd("--config", conf, *words, cwd=self._site.local, timeout=PATIENCE_S)
        return done.returncode, (done.stdout + done.stderr).decode()

    def follow(self, steps: list[Json]) -> None:
        for step in steps:
            for daemon in self._daemons_of(step):
                sys.stdout.write(f"{time.strftime('%X')} {step['title']} {daemon}\n")
                must_pause = "pause Java's writers of striped files" in step["title"]
                with self._pause_striping() if must_pause else nullcontext():
                    for command in step["commands"]:
                        self._run(command, daemon)
                self._let_clients_work()
                for check in step["checks"]:
                    self._await(check, step["whileFailing"], daemon)
                self._let_clients_work()

    def _daemons_of(self, step: Json) -> list[str]:
        """Returns the names of the daemons that a step is about, or one empty name."""
        site, member = self._site, step["member"]
        if step["host"] == "each DataNode":
            return site.named("dn")
        if not (control := CONTROL.search(";".join(step["commands"]))):
            return [""]
        return {
            "namenode": [member or "nn"],
            "secondarynamenode": ["secondary"],
            "zkfc": [f"zkfc-{member}"],
            "journalnode": [name for name in site.named("jn") if site.at(name) == member],
        }[control[3]]

    def _run(self, command: str, daemon: str) -> None:
        if control := CONTROL.search(command):
            self._control(control[1], control[2], daemon, control[4].split())
        elif command.startswith("sleep "):
            time.sleep(int(command.split()[1]))
        elif command.startswith("hdfs namenode "):
            self._site.prepare(daemon, *command.split()[2:], kind=HADOOP)
        else:
            code, said = self._hdfsd(command, daemon)
            assert code == 0, f"{command}: {said}"

    def _control(self, program: str, action: str, daemon: str, options: list[str]) -> None:
        site, kind = self._site, HDFSD if program.startswith("hdfsd") else HADOOP
        if kind == HADOOP:
            is_hadoop_2 = any(site.hadoop.lib.glob("hadoop-hdfs-2.*"))
            assert program == ("hadoop-daemon.sh" if is_hadoop_2 else "hdfs --daemon")
            assert action != "status" or not is_hadoop_2
        if action == "start":
            assert not site.is_running(daemon)
            site.kind_of[daemon] = kind
            site.launch(daemon, *options)  # Like the scripts, this does not wait: the checks must.
            self._stopped.discard(daemon)
            return
        assert kind in (HDFSD, site.kind_of[daemon])  # hdfsd also reads Hadoop's pid files.
        self._stopped.add(daemon)
        if action == "stop":
            site.stop(daemon)
        else:
            site.processes[daemon].wait(PATIENCE_S)

    def _hdfsd(self, command: str, daemon: str) -> tuple[int, str]:
        if daemon:
            ports = self._site.ports[daemon]
            for word, value in ("IPC_PORT", ports["rpc"]), ("WEB_PORT", ports["http"]):
                command = command.replace(word, str(value))
        program, *words = shlex.split(command.replace("HOST", "localhost"))
        assert program == "hdfsd"
        return self.hdfsd(*words, *(IGNORE_SPACE if words == ["doctor"] else ()))

    def _await(self, check: Json, while_failing: str, daemon: str) -> None:
        said = [""]

        def passes() -> bool:
            said[0] = self._hdfsd(check["command"], daemon)[1]
            if check["prints"] in said[0] and not (check["lacks"] and check["lacks"] in said[0]):
                return True
            if CONTROL.search(while_failing):
                if not self._site.is_running(daemon):  # The scripts refuse a second start.
                    self._run(while_failing, daemon)
            elif not all(map(self._site.is_running, {*self._site.named("nn")} - self._stopped)):
                raise DaemonExited(self._site.processes.ends_of_logs())
            elif "/PATH" in while_failing:
                for path in re.findall(r"(/\S+) \d+ bytes, [^/]*OPENFORWRITE", said[0]):
                    said[0] += self._hdfsd(while_failing.replace("/PATH", path), daemon)[1]
            elif while_failing:
                for command in while_failing.split("; "):
                    said[0] += self._hdfsd(command, daemon)[1]
            (self._site.root / "failed-check").write_text(f"{check}\n{said[0]}")
            time.sleep(2)  # Each check takes processor time from the daemon that is starting.
            return False

        wait_for(str(check), passes, PATIENCE_S, lambda: said[0])
