"""The command line of `hdfsd mover`."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.tools.balancing.commands.mover import main, paths_by_authority, typed_paths


def test_paths_from_a_file(tmp_path: Path) -> None:
    (file := tmp_path / "paths").write_text("/a b\r\n\r\n/c\n", "utf-8-sig")
    assert typed_paths(["-f", str(file)]) == typed_paths(["-p", "/a b", "/c"]) == ["/a b", "/c"]


def test_paths_name_their_nameservice_if_there_are_several() -> None:
    assert paths_by_authority([], ["x", "y"]) == {"x": ["/"], "y": ["/"]}
    assert paths_by_authority(["hdfs://y/a/"], ["x", "y"]) == {"y": ["/a"]}
    for text, error in {"/a": "scheme and authority", "hdfs://z/a": "Cannot resolve"}.items():
        with pytest.raises(ConfigError, match=error):
            paths_by_authority([text], ["x", "y"])


@pytest.mark.parametrize("words", ["-p", "-p a", "/a", "-p /a -f x", "-f /no/such/file"])
def test_wrong_use(words: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["-fs", "hdfs://127.0.0.1:1", *words.split()]) == 251
    assert capsys.readouterr().out.startswith("java.lang.IllegalArgumentException: ")
