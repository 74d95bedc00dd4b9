"""Adapter. Records what format version 3 has added: backups, and the state of a mirror.

Run it with the hdfsd of the release, once:

    PYTHONPATH=CHECKOUT/src .venv/bin/python -m tests.formats.copies 3
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from pathlib import Path

from hdfsd.testing import Cluster
from tests.formats.make import HERE, pack

ARCHIVE = "copies.tar.xz"
MIRROR = ("mirror", "--once", "hdfs://hdfsd/source", "hdfs://hdfsd/target")
MIRRORED, PENDING = {"mirrored": b"before the round"}, {"pending": b"after the round"}
BACKUPS = ("plain", "sealed")


def backup_words(cluster_dir: Path, name: str) -> list[str]:
    """Returns the arguments that name one of the backups, which lie among the cluster's data."""
    passphrase = ["--passphrase-file", str(cluster_dir / "data/passphrase")]
    return [str(cluster_dir / "data" / name), *(passphrase if name == "sealed" else ())]


def store_copies(cluster: Cluster) -> None:
    def hdfsd(*words: str) -> None:
        subprocess.run([sys.executable, "-m", "hdfsd", *words], env=cluster.env, check=True)

    cluster.fs.pipe({f"/source/{name}": data for name, data in MIRRORED.items()})
    hdfsd(*MIRROR)
    cluster.fs.pipe({f"/source/{name}": data for name, data in PENDING.items()})
    (cluster.directory / "data/passphrase").write_text("the passphrase of a test")
    for name in BACKUPS:
        hdfsd("backup", "create", *backup_words(cluster.directory, name))


def main(directory: str) -> None:
    with tempfile.TemporaryDirectory(prefix="hdfsd-format-") as root:
        with Cluster(directory=Path(root, "cluster")) as cluster:
            store_copies(cluster)
        pack(cluster.directory, HERE / directory / ARCHIVE)


if __name__ == "__main__":
    main(*sys.argv[1:])
