"""A data file that is named in place of a small one is refused, and not read as a whole."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.daemons.namenode.host_files import read_host_lists
from hdfsd.io.security.credentials import resolved
from hdfsd.io.site import read_configuration
from hdfsd.io.small_files import BYTES_MAX, read_small
from hdfsd.tools.balancing.commands.moving_tools import local_text

READERS: dict[str, Callable[[str], object]] = {
    "site file": lambda path: read_configuration(files=[path]),
    "list of a tool": local_text,
    "hosts": lambda path: read_host_lists(read_configuration(overrides={"dfs.hosts": path})),
    "secret": lambda path: resolved(f"@{path}"),
}


@pytest.mark.parametrize("kind", READERS)
def test_a_large_file_is_refused(kind: str, tmp_path: Path) -> None:
    with open(tmp_path / "large", "wb") as file:
        file.truncate(BYTES_MAX + 1)
    with pytest.raises(ConfigError, match=r"large.* more than 16 MiB"):
        READERS[kind](file.name)


def test_a_device_without_an_end_is_refused() -> None:
    with pytest.raises(OSError, match="more than 16 MiB"):
        read_small("/dev/zero")
