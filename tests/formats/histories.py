"""Adapter. Records what format version 6 has added: the inventory and the era of a journal, the
history of a namespace, and a DataNode's saved list of replicas.

Run it with the hdfsd of the release, once:

    PYTHONPATH=CHECKOUT/src .venv/bin/python -m tests.formats.histories 6

The cluster rolls back a rolling upgrade, which gives its history both an origin and a branch.
"""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
from pathlib import Path

from hdfsd.base.ids import Epoch
from hdfsd.datanode.disk.list_file import ListFile
from hdfsd.journal.history.eras import era_at
from hdfsd.namenode.history.image_history import history_in
from hdfsd.testing import Cluster
from tests.formats.make import HERE, pack
from tests.support.waiting import wait_for

ARCHIVE = "histories.tar.xz"
FACTS = "histories.json"
"""The history and the era as the release has read them, and the place that seals the saved list.
The place includes an inode's number, which no archive keeps."""
JOURNAL = "data/jn1/hdfsd/current"
BLOCK_BYTES, REPLICAS = 512, 500
"""A volume with fewer replicas saves no list."""
FILES = {"/kept": b"before the upgrade", "/later": b"after the rollback"}
HDFSD = (sys.executable, "-m", "hdfsd")


def newest_image(cluster_dir: Path) -> Path:
    digests = cluster_dir.glob("data/nn?/current/fsimage_0*.md5")
    return max(digests, key=lambda path: path.name).with_suffix("")


def saved_list(cluster_dir: Path) -> Path:
    (path,) = cluster_dir.glob("data/dn1/**/tmp/hdfsd-replicas")
    return path


def run(cluster: Cluster, *words: str) -> str:
    return subprocess.check_output([*HDFSD, *words], env=cluster.env, text=True)


def roll_back(cluster: Cluster) -> None:
    run(cluster, "dfsadmin", "-rollingUpgrade", "prepare")
    images = "data/nn?/current/fsimage_rollback_*.md5"
    wait_for("the rollback images", lambda: len(list(cluster.directory.glob(images))) == 2)
    cluster.fs.mkdir("/discarded")
    for daemon in *cluster.controllers, *cluster.namenodes, *cluster.datanodes:
        daemon.stop()
    first, second = (("--config", str(cluster.conf_dir / name)) for name in ("nn1", "nn2"))
    with subprocess.Popen([*HDFSD, *first, "namenode", "-rollingUpgrade", "rollback"]) as namenode:
        try:
            bootstrap = [*HDFSD, *second, "namenode", "-bootstrapStandby", "-force"]
            wait_for("a new standby", lambda: subprocess.call(bootstrap) == 0)
        finally:
            namenode.terminate()
    cluster.heal()


def facts_of(cluster_dir: Path) -> dict[str, object]:
    image, pool = newest_image(cluster_dir), saved_list(cluster_dir).parents[1]
    storage_id = (pool.parent / "VERSION").read_text().partition("storageID=")[2].split()[0]
    return {
        "history": str(history_in(image.read_bytes(), image.name)),
        "era": era_at(Epoch(int((cluster_dir / JOURNAL / "last-promised-epoch").read_text()))),
        "place": ListFile(str(pool), storage_id)._place().decode(),
    }


def main(directory: str) -> None:
    settings = {"dfs.namenode.fs-limits.min-block-size": BLOCK_BYTES}
    with tempfile.TemporaryDirectory(prefix="hdfsd-format-") as root:
        (local := Path(root, "blocks")).write_bytes(bytes(BLOCK_BYTES * REPLICAS))
        with Cluster(directory=Path(root, "cluster"), datanodes=1, settings=settings) as cluster:
            cluster.fs.pipe_file("/kept", FILES["/kept"])
            roll_back(cluster)
            run(cluster, "dfs", "-D", f"dfs.blocksize={BLOCK_BYTES}", "-put", str(local), "/")
            with cluster.enter_safe_mode():
                run(cluster, "dfsadmin", "-saveNamespace")
            cluster.fs.pipe_file("/later", FILES["/later"])
            cluster.datanodes[0].stop()
            for daemon in *cluster.controllers, *cluster.namenodes:
                daemon.kill()  # The last segment stays open.
        facts = json.dumps(facts_of(cluster.directory), indent=1)
        (HERE / directory / FACTS).write_text(f"{facts}\n")
        pack(cluster.directory, HERE / directory / ARCHIVE)


if __name__ == "__main__":
    main(*sys.argv[1:])
