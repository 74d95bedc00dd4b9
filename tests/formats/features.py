"""Adapter. Records a cluster with the features that format version 2 has added.

It has a striped file, a zone with its key store, and a journal whose members have changed. Run it
with the hdfsd of the release, once:

    PYTHONPATH=CHECKOUT/src .venv/bin/python -m tests.formats.features 2
"""

from __future__ import annotations

import random
import subprocess
import sys
import tempfile
from pathlib import Path

from hdfsd.testing import Cluster
from tests.formats.make import HERE, pack

ARCHIVE = "features.tar.xz"
POLICY = "RS-3-2-4k"
PORT_BASE = ("--port-base", "9900")
"""The journal stores its members' ports, so the cluster keeps them. No other test uses these."""
DAEMONS = ("--journalnodes", "5", "--datanodes", "5", "--kms")
FILES = {
    f"/{area}/{name}": random.Random(f"{area}/{name}").randbytes(13_001)
    for area in ("striped", "zone", "zone/striped")
    for name in ("in-the-image", "in-the-edits")
}


def store_features(cluster: Cluster) -> None:
    def hdfsd(*words: str) -> None:
        subprocess.run([sys.executable, "-m", "hdfsd", *words], env=cluster.env, check=True)

    def write(name: str) -> None:
        cluster.fs.pipe({path: data for path, data in FILES.items() if path.endswith(name)})

    cluster.fs.makedirs("/zone")
    hdfsd("key", "create", "key")
    hdfsd("crypto", "-createZone", "-keyName", "key", "-path", "/zone")
    for directory in ("/striped", "/zone/striped"):
        cluster.fs.makedirs(directory)
        cluster.set_erasure_coding(directory, POLICY)
    write("in-the-image")
    for words in (("-safemode", "enter"), ("-saveNamespace",), ("-safemode", "leave")):
        hdfsd("dfsadmin", *words)
    hdfsd("key", "roll", "key")
    hdfsd("journal", "remove", *(str(node.address) for node in cluster.journalnodes[-2:]))
    write("in-the-edits")


def main(directory: str) -> None:
    with tempfile.TemporaryDirectory(prefix="hdfsd-format-") as root:
        place = Path(root, "cluster")
        for words in (("up", *PORT_BASE, *DAEMONS), ("down",)):
            command = [sys.executable, "-m", "hdfsd", "cluster", *words, "--dir", str(place)]
            subprocess.run(command, check=True)
        with Cluster(directory=place, journalnodes=5, datanodes=5, kms=True) as cluster:
            store_features(cluster)
        pack(cluster.directory, HERE / directory / ARCHIVE)


if __name__ == "__main__":
    main(*sys.argv[1:])
