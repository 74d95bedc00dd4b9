"""Adapter. Records what format version 4 has added: the skipped ids of a restored cluster.

Run it with the hdfsd of the release, once:

    PYTHONPATH=CHECKOUT/src .venv/bin/python -m tests.formats.restores 4

The last DataNode is down from the restore on, so it still has the discarded history's replicas.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from hdfsd.testing import Cluster
from tests.formats.make import HERE, pack
from tests.support.waiting import wait_for

ARCHIVE = "restored.tar.xz"
FILES = {"/kept": b"before the backup", "/later": b"after the restore"}
DISCARDED = b"after the backup"


def holds_discarded(data: Path) -> bool:
    """Returns whether a replica below this directory has bytes of the discarded history."""
    try:
        return any(DISCARDED in path.read_bytes() for path in data.rglob("blk_*"))
    except FileNotFoundError:
        return True


def go_back(cluster: Cluster, backup: str) -> None:
    def hdfsd(*words: str) -> None:
        subprocess.run([sys.executable, "-m", "hdfsd", *words], env=cluster.env, check=True)

    def is_clean() -> bool:
        hdfsd("dfsadmin", "-safemode", "forceExit")
        return not any(holds_discarded(data / one.id) for one in cluster.datanodes[:-1])

    data, restored = cluster.directory / "data", [*cluster.journalnodes, *cluster.namenodes]
    cluster.fs.pipe_file("/kept", FILES["/kept"])
    hdfsd("backup", "create", backup)
    for path in "/kept", "/discarded":
        with cluster.fs.open(path, "ab") as file:
            file.write(DISCARDED)
    for daemon in *cluster.datanodes, *restored:
        daemon.kill()
    for daemon in restored:
        shutil.rmtree(data / daemon.id)
        conf = str(cluster.directory / "conf" / daemon.id)
        hdfsd("--config", conf, "backup", "restore", backup, "--role", daemon.role, "--yes")
    for daemon in *restored, *cluster.datanodes[:-1]:
        daemon.start()
    wait_for("the discarded bytes to go", is_clean)
    cluster.fs.pipe_file("/later", FILES["/later"])


def main(directory: str) -> None:
    with tempfile.TemporaryDirectory(prefix="hdfsd-format-") as root:
        with Cluster(directory=Path(root, "cluster")) as cluster:
            go_back(cluster, f"{root}/backup")
        pack(cluster.directory, HERE / directory / ARCHIVE)


if __name__ == "__main__":
    main(*sys.argv[1:])
