"""These tests check how the copy of one file treats files that already exist in the target."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from hdfsd.client.fs import local_checksums
from hdfsd.tools.distcp.command import main


@pytest.mark.parametrize("scheme", ["file", "local"])
@pytest.mark.parametrize("readable_bytes", [0, 1 << 19])
def test_an_unreadable_source_spares_its_copy(
    tmp_path: Path, scheme: str, readable_bytes: int
) -> None:
    source, copy = tmp_path / "source", tmp_path / "copy"
    source.write_bytes(bytes(readable_bytes) + b"good")
    local_checksums.write(str(source))
    source.write_bytes(bytes(readable_bytes) + b"evil")
    copy.write_bytes(b"old")
    assert main(["-overwrite", "-direct", "-i", f"file://{source}", f"{scheme}://{copy}"]) == 0
    assert copy.read_bytes() == b"old"
    assert not list(tmp_path.glob(".distcp*"))


@pytest.mark.parametrize("scheme", ["file", "local"])
@pytest.mark.parametrize("found", ["wh", "WHOLE"])
def test_other_bytes_do_not_pass_for_a_copy(tmp_path: Path, scheme: str, found: str) -> None:
    (tmp_path / "f").write_text("whole")
    os.utime(tmp_path / "f", (1, 1))
    (tmp_path / "copy").mkdir()
    (tmp_path / "copy/f").write_text(found)
    words = [f"file://{tmp_path}/f", f"{scheme}://{tmp_path}/copy"]
    assert (main(words), (tmp_path / "copy/f").read_text()) == (25, found)
    assert (main(["-update", *words]), (tmp_path / "copy/f").read_text()) == (0, "whole")
    assert main(words) == 0


def test_a_copy_with_the_name_of_a_checksum_file_is_reported(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "f").touch()
    assert main([f"file://{tmp_path}/f", f"file://{tmp_path}/.g.crc"]) == 0
    assert ".g.crc' counts as a checksum file" in caplog.text
