"""Steps that the tests of the block manager's parts share."""

from __future__ import annotations

from hdfsd.protocol.wire.messages import datanode

MB = 1 << 20
Kind = datanode.DatanodeCommandProto


def nodes(world, names, **kwargs):
    for name in names:
        world.add_node(name, **kwargs)


def open_block(world, names, **kwargs):
    what = world.add_block(open_=True, length=0, **kwargs)
    world.manager.writes.set_expected(what.block_id, [world.storage(name) for name in names])
    return what
