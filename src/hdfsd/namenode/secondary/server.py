"""Driver. A SecondaryNameNode: asks whether a checkpoint is due, and makes it.

`standby.checkpoints` decides when, as for a standby. The SecondaryNameNode keeps no namespace in
memory: each checkpoint loads the image in a child process (secondary.workflow).
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import dataclass

from hdfsd.base.config.settings.namespace import sizes_for
from hdfsd.base.config.settings.secondary import SecondarySettings
from hdfsd.base.errors import HdfsdError, InvariantBroken, LinkError, RemoteFault
from hdfsd.base.ids import TxId
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.network import Listener
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.namenode.secondary.primary import PrimaryNameNode
from hdfsd.namenode.secondary.signature import WrongNameNode, check_namespace
from hdfsd.namenode.secondary.storage import CheckpointStorage
from hdfsd.namenode.secondary.workflow import CheckpointWorkflow, MergeFailed, Report, Step
from hdfsd.namenode.standby.checkpoints import Checkpoints
from hdfsd.namenode.standby.image_upload import Upload

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """A checkpoint that has been completed."""

    txid: TxId
    reason: str
    began_wall_ms: int
    took_ms: int
    size: int
    upload: Upload


@dataclass(slots=True)
class Progress:
    """The running checkpoint."""

    step: Step
    done: int = 0
    total: int = 0


class SecondaryNameNode:
    """A SecondaryNameNode. Call `open`, then `check` or `checkpoint`, and finally `close`. A daemon
    calls `serve` and `run` in the middle instead."""

    def __init__(
        self,
        settings: SecondarySettings,
        ports: ProcessPorts,
        *,
        user: str,
        snapshots: SnapshotWriter,
        report: Report = lambda step, done, total: None,
    ) -> None:
        self.settings = settings
        self.storage = CheckpointStorage(
            disk=ports.disk,
            clock=ports.clock,
            image_dirs=settings.image_dirs,
            edits_dirs=settings.edits_dirs,
        )
        self._ports = ports
        self._clock = ports.clock
        self._report_to = report
        self.primary = PrimaryNameNode.at(
            settings.namenode,
            ports,
            user,
            call_timeout_ms=settings.call_timeout_ms,
            transfer_timeout_ms=settings.checkpoint.transfer_timeout_ms,
        )
        self._workflow = CheckpointWorkflow(
            primary=self.primary,
            storage=self.storage,
            snapshots=snapshots,
            settings=settings.checkpoint,
            clock=ports.clock,
            disk=ports.disk,
            http=ports.http_client,
            report=self._report,
            sizes=sizes_for(plain_rules=settings.plain_rules),
        )
        self._plan = Checkpoints(settings.checkpoint, (), now_ms=0)
        self._http: Listener | None = None
        self.started_wall_ms = ports.clock.wall_ms()
        self.progress: Progress | None = None
        self.last: Checkpoint | None = None
        self.last_ended_ms = 0
        self.made = 0
        """The number of successful checkpoints."""
        self.failed = 0
        self.merge_failures = 0
        """The number of failed merges since the last successful checkpoint."""
        self.failure = ""
        """Error of the last attempt; "" when it succeeded."""
        self.uncheckpointed_txns: int | None = None
        """The number of transactions since the NameNode's newest image; None while the NameNode
        does not answer."""
        self.is_namenode_silent = False
        """Whether the last check got no answer; False before the first check."""

    # --- lifecycle ---

    async def open(self, *, erase: bool = False) -> None:
        """Locks the checkpoint directories; `erase` deletes what is in them. Raises StorageError,
        and WrongNameNode if the NameNode answers and is not the one that they belong to."""
        await self.storage.open(erase=erase)
        try:
            theirs = await self.primary.namespace()
        except (LinkError, RemoteFault) as error:
            log.info("the NameNode does not answer yet: %s", error)
        else:
            check_namespace(self.storage.namespace, theirs, ", ".join(self.storage.all_dirs))
        self._plan = Checkpoints(
            self.settings.checkpoint,
            (),
            now_ms=self._clock.now_ms(),
            image_age_ms=self.storage.image_age_ms(self.settings.checkpoint.period_ms),
        )

    async def serve(self, handler: Handler) -> None:
        """Opens the HTTP address. Raises ConfigError."""
        self._http = await self._ports.http_server.serve(
            self.settings.http, handler, self.settings.https
        )
        log.info(
            "SecondaryNameNode of %s up: HTTP at %s", self.primary.rpc.address, self._http.address
        )

    async def run(self) -> None:
        """Makes checkpoints until cancelled. Raises WrongNameNode, or MergeFailed after more
        failures than dfs.namenode.checkpoint.max-retries."""
        while True:
            await asyncio.sleep(self._plan.check_interval_ms / 1000)
            await self.check()

    async def close(self) -> None:
        if self._http is not None:
            await self._http.close()
        await self.primary.rpc.close()
        await self._ports.http_client.close()
        self.storage.unlock()

    # --- checkpoints ---

    async def count_uncheckpointed(self) -> int:
        """Returns the number of transactions since the NameNode's newest image. Raises LinkError or
        RemoteFault."""
        return await self.primary.last_txid() - await self.primary.image_txid()

    async def check(self) -> None:
        """Makes a checkpoint if one is due; failures are logged, and tried again later."""
        self.uncheckpointed_txns = None
        try:
            self.uncheckpointed_txns = count = await self.count_uncheckpointed()
        except (LinkError, RemoteFault) as error:
            log.warning("can't ask the NameNode whether a checkpoint is due: %s", error)
            self.is_namenode_silent = True
            return
        self.is_namenode_silent = False
        reason = self._plan.due(
            applied_txid=TxId(count), image_txid=TxId(0), now_ms=self._clock.now_ms()
        )
        if reason is None:
            return
        log.info("checkpoint: %s", reason)
        try:
            await self.checkpoint(reason)
        except InvariantBroken, WrongNameNode:
            raise
        except (HdfsdError, OSError) as error:
            wait_ms = self._plan.save_failed(self._clock.now_ms())
            log.error("Exception in doCheckpoint: %s; next attempt in %d s", error, wait_ms // 1000)
            if self.merge_failures > self.settings.merge_failures_max:
                raise MergeFailed(f"Merging failed {self.merge_failures} times: {error}") from error

    async def checkpoint(self, reason: str) -> Checkpoint:
        """Makes a checkpoint now. The exceptions of CheckpointWorkflow propagate."""
        began_ms, began_wall_ms = self._clock.now_ms(), self._clock.wall_ms()
        try:
            self._report(Step.ROLL, 0, 0)
            signature = await self.primary.roll_edits()
            image = await self._workflow.make_image(signature)
            size = self._ports.disk.size(image.path)
            upload = await self._workflow.send(image)
        except (HdfsdError, OSError) as error:
            self.failed += 1
            self.failure = str(error)
            if isinstance(error, MergeFailed):
                self.merge_failures += 1
            raise
        finally:
            self.progress = None
        now_ms = self._clock.now_ms()
        self.made += 1
        self.merge_failures = 0
        self.failure = ""
        self.last_ended_ms = now_ms
        self._plan.saved(image.txid, now_ms)
        self.last = Checkpoint(image.txid, reason, began_wall_ms, now_ms - began_ms, size, upload)
        log.info("Checkpoint done. New Image Size: %d", size)
        return self.last

    def _report(self, step: Step, done: int, total: int) -> None:
        self.progress = Progress(step, done, total)
        self._report_to(step, done, total)
