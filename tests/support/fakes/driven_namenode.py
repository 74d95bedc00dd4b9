"""Driver. A NameNode whose periodic jobs a test or a benchmark runs one by one."""

from __future__ import annotations

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.daemons.web.namenode.routes import NameNodePages
from hdfsd.journal.editlog import ops
from hdfsd.namenode.background.monitors import Monitors
from tests.support.fakes.small_namenode import HandlerRig, LivingNameNode, on_virtual_time
from tests.support.snapshot_tree import OWNER


class DrivenNameNode(HandlerRig):
    """An active NameNode with its monitors and pages, whose jobs run only when they are called."""

    def __init__(self, scale: float = 1.0) -> None:
        super().__init__(fs__trash__interval="60")
        self._scale = scale
        self.ns, self.blocks = self.state.namespace, self.state.blocks
        vars(self.log).update(segment_first_txid=1, durable_txid=0)  # The pages show these.

        async def formatted(made: LivingNameNode) -> LivingNameNode:
            return made

        made = on_virtual_time(formatted)
        parts = {
            "state": self.state,
            "storage": made.storage,
            "clock": self.clock,
            "disk": made.ports.disk,
            "settings": self.settings,
        }
        self.monitors = Monitors(**parts)
        self.pages = NameNodePages(lifecycle=made.lifecycle, **parts)

    def scaled(self, count: int) -> int:
        return max(4, int(count * self._scale))

    def replay(self, op: ops.EditOp) -> None:
        self.log.last_txid += 1
        self.state.replay(op, self.log.last_txid, self.clock.ms)

    def mkdir(self, path: str) -> None:
        self.replay(ops.MkdirOp(self.ns.last_inode_id + 1, path, 1, 1, OWNER))

    def create(self, path: str, *, closes: bool = True) -> Block:
        """Creates a file with one block, whose writer has no other file."""
        inode_id = self.ns.last_inode_id + 1
        block = Block(BlockId((1 << 30) + inode_id), 1, GenStamp(1000))
        fields = (path, 3, 1, 1, 1 << 27, (block,), OWNER)
        self.replay(ops.AddOp(inode_id, *fields, (), (), f"writer{inode_id}", "m", False, 0, 0))
        if closes:
            self.replay(ops.CloseOp(0, *fields))
        return block

    def wait(self, time_ms: int, heard: list[str]) -> None:
        """Lets time pass in which only these DataNodes send heartbeats."""
        self.clock.ms += time_ms
        for name in heard:
            self.heartbeat(name)
