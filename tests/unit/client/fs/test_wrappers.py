"""Wrappers are closed from the outside in, in whatever order the interpreter lists them."""

from __future__ import annotations

import gc
import gzip
import io
import zipfile

import pytest

from hdfsd.client.fs.wrappers import close_wrappers


class Stored(io.BytesIO):
    def close(self) -> None:
        """Keeps the content readable."""


@pytest.mark.parametrize("step", [1, -1])
def test_all_layers_write_their_ends(monkeypatch: pytest.MonkeyPatch, step: int) -> None:
    packed, zipped, other = Stored(), Stored(), io.TextIOWrapper(Stored())
    archive = zipfile.ZipFile(zipped, "w")
    texts = [io.TextIOWrapper(one) for one in (gzip.open(packed, "w"), archive.open("f", "w"))]  # noqa: SIM115
    for text in (*texts, other):
        text.write("total")
    objects = gc.get_objects()[::step]
    monkeypatch.setattr(gc, "get_objects", lambda: objects)
    close_wrappers([packed, zipped])
    objects.clear()
    assert gzip.decompress(packed.getvalue()) == b"total"
    with zipfile.ZipFile(zipped) as reading:
        assert reading.read("f") == b"total"
    assert other.buffer.tell() == 0
