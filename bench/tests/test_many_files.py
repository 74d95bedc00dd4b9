"""Edits that are copied from templates equal those that are encoded one by one."""

from __future__ import annotations

from pathlib import Path

import pytest

from bench.servers.many_files import ManyFiles
from hdfsd.journal.editlog import codec, segment


@pytest.mark.parametrize("shape", [(1,), (2345, 3), (2345, 0, 777, 500), (2000, 0, 2000)])
def test_the_segment_has_all_ops(shape: tuple[int, ...], tmp_path: Path) -> None:
    many = ManyFiles(*shape)
    frames = [codec.encode(op, txid) for txid, op in enumerate(many.ops(), 1)]
    path = many.write_segment(tmp_path)
    assert path.read_bytes() == b"".join([segment.header(), *frames])
    assert int(path.name.rpartition("-")[2]) == len(frames)
