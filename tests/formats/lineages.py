"""Adapter. Records what format version 7 has added: the lineages of a journal, the starts of a
NameNode without HA, and a snapshot policy. It also records snapshots of an open file, which that
release has ended at the length that the NameNode knew.

Run it with the hdfsd of the release, once:

    PYTHONPATH=CHECKOUT/src .venv/bin/python -m tests.formats.lineages 7
"""

from __future__ import annotations

import json
import sys
import tempfile
from pathlib import Path

from hdfsd.journal.history.lineage import parse_lineage
from hdfsd.namenode.history.divergence import decode_starts
from hdfsd.testing import Cluster
from tests.formats.make import HERE, pack
from tests.support.real.deployments import SingleSite, must

ARCHIVE = "lineages.tar.xz"
FACTS = "lineages.json"
"""The lineages and the starts as the release has read them."""
POLICY = {"hourly": 24, "daily": 7, "weekly": 4}
LOG = bytes(range(250)) * 4
SNAPSHOT_BYTES = {"in-the-image": 100, "in-the-edits": 300}
"""The length of /logs/log in each snapshot. The file was open, and has grown afterwards."""
NAME_DIRS = ("data/single/one", "data/single/two")
SINGLE_PATHS = ("/first-start", "/second-start")


def facts_of(cluster_dir: Path) -> dict[str, object]:
    lineages = {}
    for path in sorted(cluster_dir.rglob("hdfsd-lineage")):
        found = parse_lineage(path.read_bytes(), path.name)
        lineages[str(path.relative_to(cluster_dir))] = [found.timelines, found.decided]
    lists = (cluster_dir / name / "current/hdfsd-starts" for name in NAME_DIRS)
    return {"lineages": lineages, "starts": [decode_starts(one.read_bytes()) for one in lists]}


def single_site(root: Path, cluster_dir: Path) -> SingleSite:
    directories = ",".join(str(cluster_dir / name) for name in NAME_DIRS)
    return SingleSite(root, {"dfs.namenode.name.dir": directories})


def store_starts(root: Path, cluster_dir: Path) -> None:
    with single_site(root, cluster_dir) as site:
        site.must("namenode", "-format")
        for path in SINGLE_PATHS:
            site.start("namenode")
            site.must("dfs", "-mkdir", path)
            site.processes["namenode"].stop()


def store_snapshots(cluster: Cluster) -> None:
    cluster.fs.mkdir("/data")
    must(cluster, "snapshots", "keep", "/data", *(f"--{key}={n}" for key, n in POLICY.items()))
    with cluster.fs.open("/logs/log", "wb") as log:
        must(cluster, "dfsadmin", "-allowSnapshot", "/logs")
        for name, length in SNAPSHOT_BYTES.items():
            log.write(LOG[log.tell() : length])
            log.fsync()
            must(cluster, "dfs", "-createSnapshot", "/logs", name)
            log.write(LOG[length : length + 100])
            log.fsync()
            if name == "in-the-image":
                must(cluster, "dfsadmin", "-saveNamespace")
        log.write(LOG[log.tell() :])


def main(directory: str) -> None:
    with tempfile.TemporaryDirectory(prefix="hdfsd-format-") as root:
        with Cluster(directory=Path(root, "cluster"), datanodes=1) as cluster:
            cluster.failover()
            store_snapshots(cluster)
            cluster.failover()
        store_starts(Path(root, "single"), cluster.directory)
        facts = json.dumps(facts_of(cluster.directory))
        (HERE / directory / FACTS).write_text(f"{facts}\n")
        pack(cluster.directory, HERE / directory / ARCHIVE)


if __name__ == "__main__":
    main(*sys.argv[1:])
