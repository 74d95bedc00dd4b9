"""Bugs with erasure-coded files that the simulator must find, most of them after Hadoop's."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from pytest import MonkeyPatch  # noqa: PT013

from hdfsd.datanode.copies.unit_reader import UnitDecoder
from hdfsd.datanode.namenodes import recoverer
from hdfsd.namenode.blocks.manager_parts import recoveries, reports
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.namenode.blocks.repair.removals import Removals
from hdfsd.namenode.blocks.striped.census import Census
from hdfsd.namenode.blocks.striped.repairs import GroupRepairs
from hdfsd.namenode.blocks.striped.spread import Spread
from tests.sim.planted_blocks import wrap


def rebuild_parity_as_zeros(patch: MonkeyPatch) -> None:
    """HDFS-14768 and HDFS-15186."""

    def steps(original: Any, decoder: Any, wanted: Any, step_bytes: int) -> Any:
        parity = decoder._layout.data_units
        for step in original(decoder, wanted, step_bytes):
            yield [bytearray(len(one)) if i >= parity else one for i, one in zip(wanted, step)]

    wrap(patch, UnitDecoder, "steps", steps)


def rebuild_another_index(patch: MonkeyPatch) -> None:
    """A target gets the bytes of another unit than the one that it stores them as."""

    def steps(original: Any, decoder: Any, wanted: Any, step_bytes: int) -> Any:
        last = decoder._layout.units - 1
        return original(decoder, [0 if index == last else index for index in wanted], step_bytes)

    wrap(patch, UnitDecoder, "steps", steps)


def delete_any_unit_of_a_group_with_a_second_copy(patch: MonkeyPatch) -> None:
    """HDFS-16420."""

    def choose(original: Any, removals: Any, row: int, replication: int) -> None:
        blocks = removals._blocks
        first = blocks.unit_rows(blocks.owner(row))[0]
        for storage in blocks.holders(first)[:1] if first != row else ():
            removals.invalidate(storage.node, blocks.block(first))
        original(removals, row, replication)

    wrap(patch, Removals, "choose_excess", choose)
    patch.setattr(Removals, "_can_replace", lambda *arguments: True)


def blame_the_first_unit_for_a_bad_one(patch: MonkeyPatch) -> None:
    """HDFS-17003."""

    def unit(blocks: Any, row: int, bad: Any, position: int) -> int:
        first: int = blocks.unit_rows(blocks.owner(row))[0]
        for storage in blocks.holders(first)[:1]:
            bad.locs[position].id.datanodeUuid = storage.node.uuid
        return first

    patch.setattr(reports, "reported_unit", unit)


def count_copies_instead_of_indices(patch: MonkeyPatch) -> None:
    """HDFS-14699."""

    def lacking(original: Any, census: Census) -> Any:
        is_enough = sum(len(unit.good) for unit in census.units) >= len(census.units)
        return [unit for unit in original(census) if unit.good or not is_enough]

    wrap(patch, Census, "lacking", lacking)


def shift_the_indices_of_a_recovery(patch: MonkeyPatch) -> None:
    """HDFS-17094."""

    def task(original: Any, *arguments: Any) -> Any:
        found = original(*arguments)
        return found and replace(found, indices=found.indices[1:] + found.indices[:1])

    wrap(patch, recoveries, "group_recovery", task)


def keep_a_partial_stripe_in_a_recovery(patch: MonkeyPatch) -> None:
    """Hadoop takes any k full cells for a whole stripe, and so appends zeros. One more byte in a
    unit has the same effect here."""

    def decide(original: Any, layout: Any, indices: Any, replicas: Any, **options: Any) -> Any:
        longer = [replace(one, num_bytes=one.num_bytes + 1) for one in replicas[:1]]
        return original(layout, indices, longer + replicas[1:], **options)

    wrap(patch, recoverer, "decide_striped", decide)


def end_a_decommission_once_the_group_is_readable(patch: MonkeyPatch) -> None:
    def holds_back(original: Any, repairs: GroupRepairs, row: int, *, returns: bool) -> Any:
        return original(repairs, row, returns=True)

    wrap(patch, GroupRepairs, "holds_back", holds_back)


def begin_every_maintenance_at_once(patch: MonkeyPatch) -> None:
    def holds_back(original: Any, repairs: GroupRepairs, row: int, *, returns: bool) -> Any:
        return not returns and original(repairs, row, returns=False)

    wrap(patch, GroupRepairs, "holds_back", holds_back)


def overlook_two_units_on_one_datanode(patch: MonkeyPatch) -> None:
    patch.setattr(Spread, "_faults", lambda self, places: 0)


def give_a_writer_one_datanode_twice(patch: MonkeyPatch) -> None:
    def choose(original: Any, *arguments: Any, **options: Any) -> Any:
        targets = original(*arguments, **options)
        return targets[:-1] + targets[:1]

    wrap(patch, Placement, "choose", choose)
