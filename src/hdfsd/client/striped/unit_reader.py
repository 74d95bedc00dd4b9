"""Adapter. Reads a range of one unit from its DataNode, cell by cell."""

from __future__ import annotations

import math
import time
from contextlib import suppress

from hdfsd.base.errors import DeadlineExceeded, HdfsdError, LinkError, PeerError
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.pipeline import address_of
from hdfsd.client.striped.units import Unit
from hdfsd.protocol.transfer.replica_reads import replied_pieces
from hdfsd.protocol.transfer.watched_socket import Watch
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Op, operation


class SlowUnit(HdfsdError):
    """A DataNode has taken longer than the reader's patience."""


class UnitReader:
    """One request to a DataNode, which sends ahead while the other units are read. Methods raise
    SlowUnit and the errors of `replied_pieces`; the caller must `close` the reader in any case."""

    def __init__(
        self,
        datanodes: DataNodes,
        unit: Unit,
        part: range,
        *,
        verify: bool = True,
        patience_ms: int | None = None,
        watch: Watch | None = None,
    ) -> None:
        self.unit = unit
        self.offset, self.end = part.start, part.stop
        self.has_delivered = False
        self._timeout_ms = datanodes.timeout_ms(1)
        self._rest = b""
        self._be_patient_for(patience_ms)
        request = data_transfer.OpReadBlockProto(
            header=datanodes.header(unit.block),
            offset=part.start,
            len=len(part),
            sendChecksums=verify,
        )
        try:
            token = unit.block.blockToken
            self._stream = datanodes.connect(
                unit.node, token=token, timeout_ms=patience_ms, watch=watch
            )
        except LinkError as error:
            self._check_patience(error)
            raise
        try:
            self._stream.send(operation(Op.READ_BLOCK, request))
        except BaseException:
            self.close()
            raise
        self._pieces = replied_pieces(self._stream, request, self._check_patience)

    def read(self, count: int, patience_ms: int | None = None) -> bytes:
        """Returns exactly the next `count` bytes."""
        self._be_patient_for(patience_ms)
        self._stream.set_timeouts(patience_ms or self._timeout_ms, self._timeout_ms)
        parts, size = [self._rest], len(self._rest)
        try:
            while size < count:
                if (piece := next(self._pieces, None)) is None:
                    raise PeerError(f"the replica ends at {self.offset + size}, not at {self.end}")
                parts.append(piece)
                size += len(piece)
        except DeadlineExceeded as error:
            self._check_patience(error)
            raise
        cut = len(parts[-1]) - (size - count)
        parts[-1], self._rest = parts[-1][:cut], parts[-1][cut:]
        self.offset += count
        self.has_delivered = True
        if self.offset == self.end:
            # The data is complete and verified. The rest only ends the request in order.
            with suppress(HdfsdError):
                next(self._pieces, None)
        return b"".join(parts)

    def _be_patient_for(self, patience_ms: int | None) -> None:
        self._patience_ms = patience_ms
        self._deadline_s = time.monotonic() + (patience_ms or math.inf) / 1000

    def _check_patience(self, error: LinkError | None = None) -> None:
        is_late = isinstance(error, DeadlineExceeded) or time.monotonic() >= self._deadline_s
        if is_late and self._patience_ms is not None:
            raise SlowUnit(f"{address_of(self.unit.node)} took over {self._patience_ms} ms")

    def close(self) -> None:
        self._stream.close()
