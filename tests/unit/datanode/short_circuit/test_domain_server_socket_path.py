"""The paths at which a DataNode agrees to listen."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.datanode.short_circuit.domain_server import exposure_of, listen_at
from tests.support.real.socket_directory import socket_directory


@pytest.fixture
def directory() -> Iterator[Path]:
    with socket_directory() as made:
        yield made


@pytest.mark.parametrize(
    ("mode", "uid", "gid", "reason"),
    [
        (0o755, 7, 7, ""),
        (0o775, 0, 0, ""),
        (0o1777, 0, 0, "world-writable"),
        (0o775, 7, 7, "group-writable and not owned by root"),
        (0o555, 8, 0, "owned by a user who is not root and not the effective user: '7'"),
    ],
)
def test_who_may_write_to_a_directory(mode: int, uid: int, gid: int, reason: str) -> None:
    found = os.stat_result((mode, 0, 0, 0, uid, gid, 0, 0, 0, 0))
    assert exposure_of("/d", found, 7).partition(".")[0] == reason


def test_every_ancestor_is_checked(directory: Path) -> None:
    (directory / "open/safe").mkdir(0o700, parents=True)
    (directory / "open").chmod(0o777)
    with pytest.raises(ConfigError, match=f"component: '{directory}/open' in .* 0777 .* world-"):
        listen_at(f"{directory}/open/safe/dn")


@pytest.mark.parametrize(
    ("path", "reason"),
    [
        ("{}/missing/dn", "failed to stat a path component"),
        ("{}/dn/", "must not end in a slash"),
        ("dn", "must be absolute"),
        ("{}/" + "é" * 54, "path too long"),
        ("{}/file", "Address already in use"),
    ],
)
def test_bad_paths(directory: Path, path: str, reason: str) -> None:
    (directory / "file").write_text("kept")
    with pytest.raises(ConfigError, match=f"dfs.domain.socket.path: .*{reason}"):
        listen_at(path.format(directory))
    assert (directory / "file").read_text() == "kept"


def test_the_socket_of_a_killed_datanode_is_replaced(directory: Path) -> None:
    for _ in range(2):
        listen_at(f"{directory}/dn").close()
        assert (directory / "dn").stat().st_mode == stat.S_IFSOCK | 0o666


def test_the_socket_of_a_running_datanode_is_kept(directory: Path) -> None:
    with listen_at(f"{directory}/dn"), pytest.raises(ConfigError, match="Address already in use"):
        listen_at(f"{directory}/dn")
