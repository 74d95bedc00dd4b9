from __future__ import annotations

import random

import pytest

from hdfsd.base import native
from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.columns.reported import batches_of
from hdfsd.namenode.blocks.reports import replicas_of
from hdfsd.protocol.wire.messages import datanode
from tests.unit.namenode.blocks.conftest import varint


def outcome(replicas):
    try:
        return list(replicas)
    except IOFault as fault:
        return fault.message


def compare_decoders(dice, size):
    count = dice.randrange(8)
    widths = [dice.choice([1, 8, 31, 63, 64] * 20 + [65, 72]) for _ in range(4 * count)]
    widths[3::4] = [2] * count
    data = bytearray(b"".join(varint(dice.getrandbits(bits)) for bits in widths))
    if data and dice.random() < 0.3:
        data[dice.randrange(len(data))] = dice.randrange(256)
    report = datanode.StorageBlockReportProto(
        numberOfBlocks=count + (dice.random() < 0.05), blocksBuffers=[bytes(data)]
    )
    found = (one for batch in batches_of(report, size) for one in batch.chosen(slice(None)))
    assert outcome(found) == outcome(replicas_of(report))


@pytest.mark.parametrize("is_native", [False, True])
@pytest.mark.parametrize("size", [1, 3, 100])
def test_batches_have_the_replicas_or_the_error_of_the_plain_decoder(monkeypatch, size, is_native):
    monkeypatch.setattr(native, "AVAILABLE", is_native and native.AVAILABLE)
    dice = random.Random(size)
    for _ in range(300):
        compare_decoders(dice, size)
