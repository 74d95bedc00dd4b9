"""Groups in replies and commands."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.namenode.blocks.striped.messages import policy_proto
from hdfsd.protocol.erasure.layout import BUILT_IN, layout_of
from tests.unit.namenode.blocks.striped.arrange import GROUP_ID, INODE, RS_3_2, STAMP, Groups, pairs


def test_a_command_names_a_built_in_policy_by_its_id_and_others_by_their_schema():
    assert policy_proto(BUILT_IN[4]).SerializeToString() == b"\x20\x04"
    assert layout_of(policy_proto(RS_3_2)) == RS_3_2


def test_a_new_group_has_an_index_and_a_token_for_each_target():
    world = Groups(stored=False)
    world.open_group("fedc")
    targets = world.manager.status.expected(GROUP_ID)
    located = world.manager.locations.new_located_block(world.group, targets, 0)
    assert pairs(located) == [(0, "f"), (1, "e"), (2, "d"), (3, "c")]
    assert located.IsInitialized()
    assert len(located.blockTokens) == 4
    assert not world.manager.locations.new_located_block(world.group, (), 0).HasField(
        "blockIndices"
    )


def test_a_failed_writer_keeps_its_index_in_the_new_pipeline():
    world = Groups(stored=False)
    world.open_group("abcde")
    renewed = replace(world.group, gen_stamp=STAMP + 1)
    world.manager.edits.update_block(INODE, world.group, renewed, False)
    uuids = ["uuid-a", "", "uuid-c", "uuid-d", "uuid-e"]
    world.manager.writes.set_pipeline(GROUP_ID, uuids, ["a-s0", "", "c-s0", "d-s0", "e-s0"])
    assert world.located() == [(0, "a"), (2, "c"), (3, "d"), (4, "e")]


def test_a_writer_gets_tokens_for_units_that_are_unknown_after_a_failover():
    world = Groups(stored=False)
    world.open_group()
    world.change("b", world.RECEIVING, world.unit(1))
    located = world.manager.locations.renewed_block(world.group, 0)
    assert pairs(located) == [(1, "b"), (0, ""), (2, ""), (3, ""), (4, "")]
    assert located.IsInitialized()
    assert len(located.blockTokens) == len(located.storageIDs) == len(located.storageTypes) == 5
