"""Sequence files that Hadoop wrote, read as text."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.client.fs.formats.detect import as_text

FILES = sorted((Path(__file__).parent / "data/sequence").glob("*.seq"))


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_each_record_is_a_line(path: Path) -> None:
    lines = b"".join(as_text(path.name, [path.read_bytes()])).decode().splitlines()
    assert lines == [f"{n * 1000000007 - 5}\tvalue é {n} {'x' * n}" for n in range(300)]
