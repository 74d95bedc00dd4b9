"""Adapter. Writes one unit of a group, through a pipeline of one DataNode.

Hadoop's client gives a unit up at its first failure. Here the DataNode gets another attempt, and
time for a restart that it has announced, because every lost unit weakens the group.
"""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.client.block_connection import WriteSetup
from hdfsd.client.block_writer import PipelineWriter, WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.pipeline import PipelineFailed, Targets
from hdfsd.client.silence.lost_datanodes import Spares
from hdfsd.client.striped.units import Unit, renewed_token
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.packets import Stage


class UnitWriter(PipelineWriter):
    """A pipeline that leaves its recovery to the group, because all units share one generation
    stamp."""

    def __init__(
        self,
        datanodes: DataNodes,
        file: WritableFile,
        unit: Unit,
        on_failure: Callable[[UnitWriter, PipelineFailed], None],
        spares: Spares | None = None,
    ) -> None:
        """`on_failure` must `reopen` this writer or `give_up` on it, or raise."""
        super().__init__(datanodes, file)
        self.unit = unit
        self._located, self._targets = unit.block, Targets.of(unit.block)
        self._on_failure, self._spares = on_failure, spares
        self._retried_at: int | None = None
        """The acknowledged length at the latest failure."""

    @property
    def acknowledged_bytes(self) -> int:
        return self._located.b.numBytes

    def create(self, group: hdfs.LocatedBlockProto) -> None:
        """Creates the replica, with its token from `group`. Raises PipelineFailed."""
        self._located.blockToken.CopyFrom(renewed_token(group, self.unit))
        self._connect(WriteSetup(self._located, Stage.PIPELINE_SETUP_CREATE))

    def reopen(self, group: hdfs.LocatedBlockProto) -> None:
        """Continues the replica with the new generation stamp and token of `group`. Raises
        PipelineFailed."""
        self._located.blockToken.CopyFrom(renewed_token(group, self.unit))
        stage, stamp = Stage.PIPELINE_SETUP_STREAMING_RECOVERY, group.b.generationStamp
        self._connect(WriteSetup(self._located, stage, self.acknowledged_bytes, self.offset, stamp))
        self._restarting.clear()

    def resume(self, stamp: int) -> None:
        """Sends the unacknowledged packets again, once the NameNode has accepted the stamp. Raises
        PipelineFailed."""
        self._located.b.generationStamp = stamp
        self._resend()

    def awaits_retry(self, failure: PipelineFailed) -> bool:
        """Returns whether to try the DataNode again, after a pause if that can help. A silent
        DataNode has cost a whole time-out already."""
        if self._await_credentials(failure) or self._await_restart(failure):
            return True
        retried_at, self._retried_at = self._retried_at, self.acknowledged_bytes
        return failure.index is not None and not failure.is_lost and retried_at != self._retried_at

    def give_up(self) -> None:
        self.disconnect()
        self._unacknowledged.clear()

    def _recover(self, failure: PipelineFailed, stage: Stage) -> None:
        self._on_failure(self, failure)
