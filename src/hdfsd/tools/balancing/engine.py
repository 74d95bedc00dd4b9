"""Adapter. Carries out moves: a thread for each sends REPLACE_BLOCK to the target and waits.

The engine deletes nothing. The NameNode removes the old replica after the target has reported the
new one, so a move that ends at any point leaves at least the replicas that were there before.
"""

from __future__ import annotations

import logging
import queue
import threading
import time
from contextlib import closing

from hdfsd.base.errors import DeadlineExceeded, HdfsdError
from hdfsd.protocol.security.tokens.encoding import to_proto
from hdfsd.protocol.transfer.handshake import STALE_CREDENTIALS
from hdfsd.protocol.transfer.replica_reads import require_success
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Op, Status, operation
from hdfsd.tools.balancing.cluster_view import Move
from hdfsd.tools.balancing.nameservice import Nameservice
from hdfsd.tools.balancing.schedule import Outcome, Schedule, Started
from hdfsd.tools.balancing.settings import MoveSettings

log = logging.getLogger(__name__)

SILENT_TIMEOUTS = 5
"""The number of socket time-outs for which a target may be silent, as in Hadoop's Dispatcher."""
WAIT_MS = 250


def now_ms() -> int:
    return time.monotonic_ns() // 1_000_000


class Engine:
    """One thread adds moves to `schedule`, and calls `step` until none is unfinished."""

    def __init__(self, nameservice: Nameservice, settings: MoveSettings) -> None:
        self.nameservice = nameservice
        self.settings = settings
        self.schedule = Schedule(settings)
        self.moved_bytes = self.moved_blocks = 0
        self._ended: queue.SimpleQueue[tuple[Started, Outcome]] = queue.SimpleQueue()

    def step(self, wait_ms: int = WAIT_MS) -> list[tuple[Move, Outcome]]:
        """Starts the moves that may start, and returns those that have ended. It waits at most
        `wait_ms` for the first."""
        for started in self.schedule.start(now_ms()):
            threading.Thread(target=self._run, args=(started,), name="move", daemon=True).start()
        try:
            ended = [self._ended.get(timeout=wait_ms / 1000)]
        except queue.Empty:
            return []
        while not self._ended.empty():
            ended.append(self._ended.get())
        for started, outcome in ended:
            self.schedule.finish(started, outcome, now_ms())
            if outcome is Outcome.MOVED:
                self.moved_bytes += started.move.replica.size_bytes
                self.moved_blocks += 1
        return [(started.move, outcome) for started, outcome in ended]

    def _run(self, started: Started) -> None:
        outcome = Outcome.FAILED
        try:
            outcome = self._replace(started)
        except HdfsdError as error:
            log.warning("Failed to move %s through %s: %s", started.move, started.sender, error)
            if isinstance(error, STALE_CREDENTIALS):
                self.nameservice.forget_keys()
        finally:
            self._ended.put((started, outcome))

    def _replace(self, started: Started) -> Outcome:
        request, datanodes = self._request(started), self.nameservice.datanodes
        silence_ms = SILENT_TIMEOUTS * datanodes.settings.socket_timeout_ms
        limit_ms, began_ms = self.settings.move_timeout_ms, now_ms()
        target = started.move.target.node
        with closing(datanodes.connect(target, token=request.header.token)) as stream:
            stream.send(operation(Op.REPLACE_BLOCK, request))
            while True:
                left_ms = began_ms + limit_ms - now_ms() if limit_ms else silence_ms
                if left_ms <= 0:
                    raise DeadlineExceeded(f"Block move timed out after {limit_ms} ms")
                stream.set_timeouts(min(left_ms, silence_ms), silence_ms)
                reply = stream.message(data_transfer.BlockOpResponseProto)
                if reply.status != Status.IN_PROGRESS:
                    break
        if reply.status == Status.ERROR_BLOCK_PINNED:
            log.info("Can't move %s: the replica is pinned", started.move)
            return Outcome.PINNED
        require_success(reply)
        log.info("Successfully moved %s through %s", started.move, started.sender)
        return Outcome.MOVED

    def _request(self, started: Started) -> data_transfer.OpReplaceBlockProto:
        move = started.move
        request = data_transfer.OpReplaceBlockProto(
            delHint=move.source.uuid,
            source=started.sender.node,
            storageType=move.target.storage_type,  # type: ignore[arg-type]
        )
        block = request.header.block
        block.poolId, block.blockId = self.nameservice.pool_id, uint64(move.replica.block_id)
        block.generationStamp, block.numBytes = move.block.gen_stamp, move.replica.size_bytes
        token = self.nameservice.token_for(move, protobuf=self.settings.protobuf_tokens)
        request.header.token.CopyFrom(to_proto(token))
        return request
