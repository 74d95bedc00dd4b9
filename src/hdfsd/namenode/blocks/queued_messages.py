"""Core. Keeps messages of DataNodes about blocks whose edits have not been applied yet.

Behaviour: Hadoop's PendingDataNodeMessages.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from hdfsd.base.ids import Block, BlockId
from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.protocol.wire.replica_state import ReplicaState


@dataclass(frozen=True, slots=True)
class QueuedMessage:
    storage: Storage
    block: Block
    state: int | None
    """The ReplicaState as reported; None for a deletion."""
    number: int
    """The number of the message, in the order of arrival."""

    @property
    def size_bytes(self) -> int:
        return 0 if self.state is None else self.block.num_bytes


class QueuedMessages:
    """The last message of each storage about a block, in order of first arrival.

    Only the last one is kept: a DataNode's messages are in order, and an older one, processed late,
    would contradict what the storage has reported since (HDFS-17453).
    """

    def __init__(self) -> None:
        self._by_block: dict[BlockId, dict[int, QueuedMessage]] = {}
        self._by_storage: defaultdict[int, set[BlockId]] = defaultdict(set)
        self.count = 0
        self.size_bytes = 0
        """The total size of the queued replicas."""
        self.unit_bytes = 0
        """The part of that size in units of block groups."""
        self.last_number = 0
        self._is_closed = False

    @property
    def block_ids(self) -> Collection[BlockId]:
        """The blocks that have messages."""
        return self._by_block

    def of_block(self, block_id: BlockId) -> list[QueuedMessage]:
        return list(self._by_block.get(block_id, {}).values())

    def agree_with(self, block: Block) -> bool:
        """Returns whether all messages about a block fit an undisturbed write that ends in it."""
        for message in self._by_block.get(block.block_id, {}).values():
            if message.block.gen_stamp != block.gen_stamp:
                return False
            is_final = message.state == ReplicaState.FINALIZED
            if not (is_final and message.block.num_bytes == block.num_bytes):
                if message.state != ReplicaState.RBW:
                    return False
        return True

    def close(self) -> None:
        """Call this when no more edits will be applied: it drops all messages and accepts no new
        ones."""
        self._is_closed = True
        self.take_all()

    def add(self, storage: Storage, block: Block, state: int | None) -> None:
        if self._is_closed:
            return
        if state is None:
            self.drop(storage, block.block_id)
        else:
            self.supersede(storage, block.block_id)
        messages = self._by_block.setdefault(block.block_id, {})
        self.last_number += 1
        message = QueuedMessage(storage, block, state, self.last_number)
        messages[storage.index] = message
        self._by_storage[storage.index].add(block.block_id)
        self.count += 1
        self.size_bytes += message.size_bytes
        if block.block_id < 0:
            self.unit_bytes += message.size_bytes

    def drop(self, storage: Storage, block_id: BlockId) -> None:
        """Drops the storage's queued message, because a newer one has been processed."""
        messages = self._by_block.get(block_id)
        message = None if messages is None else messages.pop(storage.index, None)
        if message is not None:
            self._by_storage[storage.index].remove(block_id)
            self.count -= 1
            self.size_bytes -= message.size_bytes
            if block_id < 0:
                self.unit_bytes -= message.size_bytes
            if not messages:
                del self._by_block[block_id]

    def supersede(self, storage: Storage, block_id: BlockId) -> None:
        """Drops the queued messages that a new report of a replica on `storage` makes obsolete.

        These are the storage's own message about the block, and reports of the replica on other
        storages of the same DataNode, because a DataNode has at most one replica of a block. Queued
        deletions on those other storages are still true, and are kept.
        """
        if (messages := self._by_block.get(block_id)) is not None:
            node = storage.node
            for one in tuple(messages.values()):
                if one.storage.node is node and (one.state is not None or one.storage is storage):
                    self.drop(one.storage, block_id)

    def drop_up_to(self, number: int, storage: Storage) -> Iterator[None]:
        """Drops the storage's messages up to this number. Yields after each block (P7)."""
        for block_id in list(self._by_storage[storage.index]):
            message = self._by_block.get(block_id, {}).get(storage.index)
            if message is not None and message.number <= number:
                self.drop(storage, block_id)
            yield

    def take(self, block_id: BlockId) -> list[QueuedMessage]:
        messages, size_bytes = list(self._by_block.pop(block_id, {}).values()), 0
        for message in messages:
            size_bytes += message.size_bytes
            self._by_storage[message.storage.index].remove(block_id)
        self.count -= len(messages)
        self.size_bytes -= size_bytes
        if block_id < 0:
            self.unit_bytes -= size_bytes
        return messages

    def take_all(self) -> list[QueuedMessage]:
        taken = [message for messages in self._by_block.values() for message in messages.values()]
        self._by_block.clear()
        self._by_storage.clear()
        self.count = self.size_bytes = self.unit_bytes = 0
        return taken

    def forget(self, node: DataNode) -> None:
        """Drops all messages of a dead or replaced node."""
        for storage in node.storages.values():
            for block_id in list(self._by_storage[storage.index]):
                self.drop(storage, block_id)
