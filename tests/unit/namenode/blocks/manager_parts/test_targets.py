from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.manager_parts.lifecycle import FIRST_DATANODE_MS
from tests.unit.namenode.blocks.manager_parts.arrange import MB, nodes


def test_too_few_targets_say_so_in_hadoops_words(world):
    world.tick(FIRST_DATANODE_MS)
    with pytest.raises(IOFault) as caught:
        world.manager.targets.choose_targets(3, MB, writer=None, path="/f")
    assert caught.value.message == (
        "File /f could only be written to 0 of the 1 minReplication nodes. There are 0 "
        "datanode(s) running and no node(s) are excluded in this operation."
    )
    nodes(world, "a")
    with pytest.raises(IOFault, match=r"There are 1 datanode\(s\) running and 1 node\(s\) are"):
        world.manager.targets.choose_targets(3, MB, writer=None, path="/f", excluded=["uuid-a"])


def test_favored_nodes_are_named_by_their_data_port(world):
    nodes(world, "abcdef")
    found = world.manager.targets.choose_targets(
        2, MB, writer="a", favored=["10.0.0.5:9866", "f:9866", "nobody:1"]
    )
    assert {storage.node.host for storage in found} == {"e", "f"}
    assert world.manager.datanodes.get("uuid-e").scheduled == 1
