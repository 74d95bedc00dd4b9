"""The programs that a site of `hdfsd init` needs."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest


@pytest.fixture(scope="module")
def site_programs(
    network_namespaces: None,
    hadoop_lib: Path,
    zookeeper_command: list[str],
    need_program: Callable[[str, str], str],
) -> None:
    need_program("nft", "nftables")
