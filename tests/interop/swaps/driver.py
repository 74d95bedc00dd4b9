"""Adapter. Carries out the steps of a plan on real daemons, while a client writes."""

from __future__ import annotations

import errno
import itertools
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.interop.clusters import COMMON, MixedCluster
from tests.interop.hadoop import HDFSD, NAMESERVICE, UNATTENDED, Hadoop
from tests.interop.swaps.checks import Fault, Ledger, alarm_in, excuse_for
from tests.interop.swaps.plan import (
    DAEMONS,
    HADOOP,
    JOURNALNODES,
    LAST,
    NAMENODES,
    TODAY,
    Plan,
    State,
    Step,
    other_than,
)
from tests.support.real.rpc_calls import call
from tests.support.waiting import wait_for

PATIENCE_S, FULL_S, PAUSE_S, WRITE_PAUSE_S = 60, 3, 6, 0.15
"""A pause outlasts the five seconds after which a NameNode stores its progress."""
DISK_BYTES = 48 << 20
LOG_END = 20_000
"""The number of characters at the end of a log in which an excuse may find its evidence."""
SETTINGS = COMMON | {
    "dfs.ha.tail-edits.period": "1s",
    "dfs.namenode.checkpoint.check.period": "1s",
    "dfs.ls.limit": "100000",
    "ipc.client.connect.retry.interval": "200",
}
HADOOP_SETTINGS = {"dfs.namenode.checkpoint.check.quiet-multiplier": "0"}
"""After one rejected upload, Hadoop's standby would send no image for 90 minutes, not even the one
for a rollback."""


class Operator:
    """The cluster of one seed. Each action may be repeated after an excused fault."""

    def __init__(self, hadoop: Hadoop, plan: Plan, releases: Mapping[str, str]) -> None:
        """`releases` has the PYTHONPATH of each code other than Hadoop's and this tree's."""
        self._plan, self._releases = plan, releases
        self._cluster = cluster = MixedCluster(
            hadoop, dict.fromkeys(DAEMONS, HDFSD), plan.settings, tuning=SETTINGS
        )
        del cluster.core_site["ha.zookeeper.quorum"]
        self._shell = cluster.shell_of(HDFSD)
        self._state, self._ledger = State(), Ledger()
        self._running: dict[str, str] = {}
        """The code of each daemon that should run. It differs from the plan after an excuse."""
        self._numbers = itertools.count()
        self._writing = threading.Lock()
        self.excused: list[str] = []

    def play(self, report: Callable[[str], None]) -> None:
        """Takes all steps. Raises Fault for the first fault without an excuse."""
        with ExitStack() as stack:
            for name in JOURNALNODES:
                stack.enter_context(_small_disk(self._cluster.directory(name)))
            stack.enter_context(self._writer())
            stack.enter_context(self._cluster)
            for count, step in enumerate(self._plan.steps, 1):
                report(str(step))
                try:
                    self._take(step, self._plan.steps[:count], report)
                except Fault as fault:
                    fault.add_note(f"in step {count} ({step}) with {self._running}")
                    raise
                self._state = self._state.after(step)

    def _take(self, step: Step, done: list[Step], report: Callable[[str], None]) -> None:
        try:
            getattr(self, step.action)(*step.words)
        except Fault as fault:
            code = self._running.get(fault.daemon, "")
            is_tested = self._releases.get(code, code) == self._releases.get(TODAY, TODAY)
            reason = "" if is_tested else excuse_for(fault, code, done)
            if not reason:
                raise
            report(f"# {fault}, and is replaced: {reason}")
            self.excused.append(reason)
            self.kill(fault.daemon)
            if step.words[:2] == (fault.daemon, code):
                step = Step(step.action, (fault.daemon, TODAY))
            else:
                self.start(fault.daemon, TODAY)
                if fault.daemon == self._state.active:
                    self.activate(fault.daemon)
            self._take(step, done, report)

    # Watching.

    def _inspect(self) -> None:
        """Raises Fault if a daemon has ended or raised an alarm."""
        for name in self._running:
            has_ended, log = not self._cluster.is_running(name), self._cluster.log(name)
            if has_ended:
                raise Fault("has ended", name, log[-LOG_END:])
            if alarm := alarm_in(log):
                raise Fault("raises a false alarm", name, alarm)

    def _wait(self, daemon: str, failure: str, holds: Callable[[], object]) -> Any:
        end_s = time.monotonic() + PATIENCE_S

        def inspected() -> object:
            result = holds()
            self._inspect()
            if not result and time.monotonic() > end_s:
                raise Fault(failure, daemon, self._cluster.log(daemon)[-LOG_END:])
            return result

        return wait_for(failure, inspected, float("inf"))

    def _command(self, namenode: str, *words: str, again: str = "", stdin: bytes = b"") -> str:
        """Runs a command that must succeed. It is repeated while its error contains `again`."""
        end_s = time.monotonic() + PATIENCE_S
        while (done := self._shell.run(*words, stdin=stdin)).code:
            self._inspect()
            if not (again and again in done.err) or time.monotonic() > end_s:
                evidence = self._cluster.log(namenode)[-LOG_END:] + done.err
                raise Fault(f"refuses `{' '.join(words)}`", namenode, evidence)
            time.sleep(0.5)
        return done.out

    def _admin(self, *words: str, namenode: str = "") -> str:
        namenode = namenode or self._state.active
        return self._command(namenode, "dfsadmin", *self._cluster.only(namenode), *words)

    def _call(self, namenode: str, method: str, request: Any) -> Any:
        """Returns the reply, or None after any error."""
        with suppress(HdfsdError):
            return call(self._cluster.address(namenode), CLIENT_PROTOCOL, method, request)
        return None

    # Clients.

    @contextmanager
    def _writer(self) -> Iterator[None]:
        """Creates directories on whichever NameNode accepts them, during all steps."""
        has_ended = threading.Event()

        def write() -> None:
            namenode = NAMENODES[0]
            while not has_ended.wait(WRITE_PAUSE_S):
                name = f"d{next(self._numbers)}"
                request = client_namenode.MkdirsRequestProto(
                    src=f"/{name}", masked={"perm": 0o755}, createParent=False
                )
                with self._writing:
                    self._ledger.tried.add(name)
                    if self._call(namenode, "mkdirs", request) is None:
                        namenode = other_than(namenode)
                    else:
                        self._ledger.acknowledged.add(name)

        thread = threading.Thread(target=write)
        thread.start()
        try:
            yield
        finally:
            has_ended.set()
            thread.join()

    def check(self) -> None:
        """Waits for further writes, and compares the active NameNode's listing with the ledger."""
        active, goal = self._state.active, len(self._ledger.acknowledged) + 2
        self._wait(active, "accepts no writes", lambda: len(self._ledger.acknowledged) >= goal)
        request = client_namenode.GetListingRequestProto(
            src="/", startAfter=b"", needLocation=False
        )
        with self._writing:
            list_root = partial(self._call, active, "getListing", request)
            listing = self._wait(active, "lists nothing", list_root).dirList.partialListing
            self._ledger.compare({entry.path.decode() for entry in listing})

    def put(self) -> None:
        """Writes a file that contains its own name."""
        active, name = self._state.active, f"f{next(self._numbers)}"
        self._ledger.tried.add(name)
        words = ("dfs", *self._cluster.only(active), "-put", "-f", "-d", "-", f"/{name}")
        # A restarted DataNode needs some time to register.
        self._command(active, *words, again="could only be written", stdin=name.encode())
        self._ledger.acknowledged.add(name)

    def read(self) -> None:
        only = self._cluster.only(self._state.active)
        for name in sorted(self._ledger.acknowledged.copy()):
            if name.startswith("f"):
                done = self._shell.run("dfs", *only, "-cat", f"/{name}")
                if done.out != name:
                    raise Fault(f"the content of {name} is lost", evidence=done.out + done.err)

    def pause(self) -> None:
        time.sleep(PAUSE_S)

    # Daemons.

    def _launch(self, name: str, code: str, *options: str) -> None:
        cluster, self._running[name] = self._cluster, code
        cluster.kind_of[name] = HADOOP if code == HADOOP else HDFSD
        cluster.own_settings[name] = dict(HADOOP_SETTINGS) if code == HADOOP else {}
        source = self._releases.get(code)
        cluster.environments[name] = {"PYTHONPATH": source} if source else {}
        cluster.launch(name, *options)

    def _run(self, name: str, code: str, option: str) -> None:
        self._launch(name, code, option, *UNATTENDED)
        if self._cluster.processes[name].wait():
            raise Fault(f"fails with {option}", name, self._cluster.log(name)[-LOG_END:])
        del self._running[name]

    def format(self, code: str) -> None:
        self._run(NAMENODES[0], code, "-format")
        shutil.copytree(*map(self._cluster.directory, NAMENODES))

    def bootstrap(self, name: str, code: str) -> None:
        self._run(name, code, "-bootstrapStandby")

    def start(self, name: str, code: str, *options: str) -> None:
        if name not in self._running:
            self._launch(name, code, *options)
        try:
            self._cluster.wait_until_serving(name)
        except AssertionError as error:
            raise Fault("does not start", name, str(error)) from None

    def kill(self, *names: str) -> None:
        self._cluster.kill(*names)
        for name in names:
            del self._running[name]

    def stop(self, *names: str) -> None:
        self._inspect()
        for name in names:
            self._cluster.processes[name].signal(signal.SIGTERM)
        for name in names:
            self._cluster.processes[name].wait()
            del self._running[name]

    def activate(self, name: str) -> None:
        """Fails over as the manual says, and waits until the NameNode accepts writes."""
        if other_than(name) in self._running:
            words = ("-failover", other_than(name), name)
        else:
            words = ("-transitionToActive", "--forceactive", name)
        if self._cluster.state(name) != "active":
            self._command(name, "haadmin", *words, again="not ready to become active")
        in_safe_mode = partial(self._admin, "-safemode", "get", namenode=name)
        self._wait(name, "stays in safe mode", lambda: "OFF" in in_safe_mode())

    # The edit log and images.

    def roll(self) -> None:
        """Rolls until every running JournalNode takes part, as the steps of a migration do."""

        def all_take_part() -> bool:
            txid = int(self._admin("-rollEdits").split()[-1])
            segment = f"{NAMESERVICE}/current/edits_inprogress_{txid:019}"
            paths = [self._cluster.directory(name) / segment for name in self._state.journalnodes]
            with suppress(AssertionError):
                return bool(wait_for("the segment", lambda: all(map(Path.exists, paths)), 2))
            return False

        self._wait(self._state.active, "leaves out a JournalNode", all_take_part)

    def checkpoint(self, name: str) -> None:
        for words in (("-safemode", "enter"), ("-saveNamespace",), ("-safemode", "leave")):
            self._admin(*words, namenode=name)

    def fill(self, work: str, *names: str) -> None:
        """Fills the disks of JournalNodes for a moment. The next check judges the outcome."""
        request = client_namenode.RollEditsRequestProto()
        roll = threading.Thread(target=self._call, args=(self._state.active, "rollEdits", request))
        with ExitStack() as stack:
            for name in names:
                stack.enter_context(_filled(self._cluster.directory(name)))
            if work == "rolling":
                roll.start()
            time.sleep(FULL_S)
        if work == "rolling":
            roll.join()

    def query(self) -> None:
        said = self._admin("-rollingUpgrade", "query")
        if ("no rolling upgrade" in said) == self._state.is_upgrading:
            raise Fault("is wrong about the rolling upgrade", self._state.active, said)

    def prepare(self) -> None:
        query = partial(self._admin, "-rollingUpgrade", "query")
        if "no rolling upgrade" in query():
            self._ledger.begin_upgrade()
            self._admin("-rollingUpgrade", "prepare")
        standby = other_than(self._state.active)

        def has_image() -> bool:
            # After a checkpoint at the same moment, the last release waits for the next segment.
            if self._running[standby] == LAST and "try again later" in self._cluster.log(standby):
                self._admin("-rollEdits")
            return "Proceed" in query()

        self._wait(standby, "saves no image for a rollback", has_image)
        self._ledger.have_rollback_image()

    def finalize(self) -> None:
        self._admin("-rollingUpgrade", "finalize")

    def roll_back(self, name: str, code: str) -> None:
        with self._writing:
            self._ledger.roll_back()
        self.start(name, code, "-rollingUpgrade", "rollback")


@contextmanager
def _small_disk(directory: Path) -> Iterator[None]:
    """Mounts a tmpfs, and leaves its last content in the directory for a look after a failure."""
    directory.mkdir(parents=True)
    mount = ["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES},mode=755", "journal", str(directory)]
    subprocess.run(mount, check=True)
    try:
        yield
    finally:
        copy = shutil.copytree(directory, directory.with_suffix(".copy"))
        subprocess.run(["umount", directory], check=True)
        copy.replace(directory)


@contextmanager
def _filled(directory: Path) -> Iterator[None]:
    filler = directory / "filler"
    with open(filler, "wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
    try:
        yield
    finally:
        filler.unlink()
