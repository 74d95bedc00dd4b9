"""Adapter. Two NameNodes without controllers, as processes that a test starts one by one."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfs_native import Client

from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.wire.messages import ha_service
from hdfsd.protocol.wire.services import HA_SERVICE_PROTOCOL
from tests.interop.hadoop import HDFSD, NAMENODES, NAMESERVICE, Daemons, Hadoop
from tests.support.real.processes import Process
from tests.support.real.rpc_calls import call
from tests.support.waiting import wait_for


class NameNodePair(Daemons):
    """The NameNodes nn1 and nn2 with a shared journal that may change, and a JournalNode, jn."""

    def __init__(
        self,
        hadoop: Hadoop,
        overrides: Mapping[str, str] | None = None,
        journalnodes: Sequence[str] = ("jn",),
    ) -> None:
        super().__init__(hadoop, dict.fromkeys((*NAMENODES, *journalnodes), HDFSD))
        quick = {"dfs.namenode.safemode.extension": "0", "dfs.ha.tail-edits.period": "1s"}
        self.hdfs_site = quick | dict(overrides or {})
        self.quorum = f"qjournal://{';'.join(map(self.at, journalnodes))}/{NAMESERVICE}"
        self.journal: str | None = self.quorum
        """The shared journal of whatever starts from now on. With None, there is no HA."""
        self.written: set[str] = set()

    def settings_of(self, name: str) -> dict[str, str]:
        if name not in NAMENODES:
            return super().settings_of(name)
        keys = {
            "fs.defaultFS": f"hdfs://{NAMESERVICE if self.journal else self.at(name)}",
            "dfs.namenode.name.dir": f"file://{self.directory(name)}",
        }
        if self.journal is None:
            return keys | {"dfs.namenode.http-address": self.at(name, "http")}
        for one in NAMENODES:
            for port in ("rpc", "http"):
                keys[f"dfs.namenode.{port}-address.{NAMESERVICE}.{one}"] = self.at(one, port)
        return keys | {
            "dfs.namenode.shared.edits.dir": self.journal,
            "dfs.nameservices": NAMESERVICE,
            f"dfs.ha.namenodes.{NAMESERVICE}": ",".join(NAMENODES),
            "dfs.ha.namenode.id": name,
        }

    def refusal(self, node: str, *options: str) -> str:
        """Runs `hdfsd namenode`, which must fail, and returns its messages."""
        done = self.run(node, *options, kind=HDFSD)
        assert done.returncode
        return done.stderr.decode()

    def move_edits(self, journal: str | None, *options: str) -> None:
        self.journal = journal
        self.prepare("nn1", "-initializeSharedEdits", "-nonInteractive", *options, kind=HDFSD)

    def lead(self, node: str, kind: str = HDFSD) -> Process:
        """Starts the NameNode and makes it active."""
        self.start(node, kind=kind)
        if self.journal is not None:
            self.wait_until_active(node)
        return self.processes[node]

    def last_words(self, node: str, kind: str = HDFSD) -> str:
        """Starts a NameNode that must end instead of becoming active, and returns its log."""
        self.kind_of[node] = kind
        self.launch(node)
        wait_for("its end", lambda: self.becomes_active(node) or not self.is_running(node))
        assert not self.is_running(node)
        return self.log(node)

    def client(self, node: str) -> Client:
        return Client(f"hdfs://{self.at(node)}")

    def names(self, node: str) -> set[str]:
        return {row.path for row in self.client(node).list_status("/", False)}

    def check_and_write(self, path: str, node: str = "nn1", kind: str = HDFSD) -> Process:
        """Lets a NameNode lead, checks that it has exactly what was `written`, and adds a path."""
        process = self.lead(node, kind)
        assert self.names(node) == self.written
        self.client(node).mkdirs(path, 0o755, True)
        self.written.add(path)
        return process

    def wait_until_active(self, node: str) -> None:
        """Asks the NameNode to become active until it is."""
        self.processes[node].wait_for("it is active", lambda: self.becomes_active(node))

    def becomes_active(self, node: str) -> bool:
        """Whether it is active after it was asked to be."""
        return self._ask(node, "transitionToActive")

    def is_healthy(self, node: str) -> bool:
        """Whether it answers a controller's health check."""
        return self._ask(node, "monitorHealth")

    def _ask(self, node: str, method: str) -> bool:
        request = ha_service.MonitorHealthRequestProto()
        if method == "transitionToActive":
            request = ha_service.TransitionToActiveRequestProto()
            request.reqInfo.reqSource = ha_service.REQUEST_BY_USER
        try:
            call(self.address(node), HA_SERVICE_PROTOCOL, method, request)
        except HdfsdError:
            return False
        return True
