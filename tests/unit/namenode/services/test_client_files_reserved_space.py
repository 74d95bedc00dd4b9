"""The space that the NameNode reserves for a block is free again when the block will not arrive."""

from __future__ import annotations

from itertools import count
from typing import Any

import pytest

from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.small_namenode import HandlerRig


class Writer:
    def __init__(self, *, is_striped: bool) -> None:
        self.rig, self._call_ids = HandlerRig(), count()
        self.rig.add_nodes(*"abcdefghij")
        if is_striped:
            self.ask("setErasureCodingPolicy", src="/")
        sizes = {"replication": 3, "blockSize": 1 << 27}
        self.ask("create", src="/f", masked={"perm": 0o644}, clientName="c", createFlag=1, **sizes)
        self.last = self.ask("addBlock", src="/f", clientName="c").block

    def ask(self, name: str, **fields: Any) -> Any:
        method = PROTOCOLS[CLIENT_PROTOCOL].methods[name]
        return self.rig.ask(method.handler, method.request(**fields), call_id=next(self._call_ids))

    def reserved(self) -> list[str]:
        nodes = self.rig.state.blocks.datanodes.nodes()
        return sorted(node.uuid for node in nodes for _ in range(node.scheduled))


def uuids(located: Any) -> list[str]:
    return sorted(node.id.datanodeUuid for node in located.locs)


@pytest.mark.parametrize("is_striped", [False, True])
@pytest.mark.parametrize("end", ["abandonBlock", "delete"])
def test_a_removed_block_reserves_nothing(end: str, is_striped: bool) -> None:
    writer = Writer(is_striped=is_striped)
    assert writer.reserved() == uuids(writer.last)
    writer.ask(end, src="/f", **({} if end == "delete" else {"b": writer.last.b, "holder": "c"}))
    assert writer.reserved() == []


def test_the_reservation_follows_the_pipeline() -> None:
    writer = Writer(is_striped=False)
    old = writer.last
    new = writer.ask(
        "getAdditionalDatanode",
        src="/f",
        clientName="c",
        blk=old.b,
        existings=old.locs[:2],
        existingStorageUuids=old.storageIDs[:2],
        excludes=old.locs[2:],
        numAdditionalNodes=1,
    ).block
    assert writer.reserved() == uuids(old) != uuids(new)
    writer.ask(
        "updatePipeline",
        clientName="c",
        oldBlock=old.b,
        newBlock=writer.ask("updateBlockForPipeline", block=old.b, clientName="c").block.b,
        newNodes=[node.id for node in new.locs],
        storageIDs=new.storageIDs,
    )
    assert writer.reserved() == uuids(new)
