"""Adapter. Compares the start of a DataNode with many replicas: `make bench-datanode-start`.

Both sides serve the same volumes after a kill, so Hadoop has no saved list of its replicas. Each
reports to a new NameNode of hdfsd that knows the blocks. The files are hard links, which are quick
to make, and their directories are in the page cache.
"""

from __future__ import annotations

import argparse
from pathlib import Path

from bench.experiments.datanode_memory import resident_mib
from bench.report import pages
from bench.report.figures import markdown
from bench.servers.cpu_time import cpu_s
from bench.servers.many_files import BLOCK_FILE_BYTES, ManyFiles, block_of
from bench.servers.single_datanode import REPORTED, DataNode
from bench.servers.single_namenode import HdfsdSide
from tests.support.aged.storage import write_replicas

PART = "datanode-start"
COLUMNS = ("reported after, s", "CPU, s", "peak memory, MiB", "with a scan and three reports, MiB")
SCANNED = {"Hadoop": "Total blocks: ", "hdfsd": "the directory scan is complete"}
"""The words that Hadoop logs after a directory scan, and hdfsd after that of each volume."""


def lay_replicas(volume: Path, numbers: range) -> None:
    """Gives a formatted volume the replicas of these files of `ManyFiles`."""
    (finalized,) = volume.glob("current/BP-*/current/finalized")
    blocks = (block_of(number, BLOCK_FILE_BYTES) for number in numbers)
    write_replicas(finalized, blocks, bytes(BLOCK_FILE_BYTES))


def measure(side: str, node: DataNode, replicas: int) -> list[str]:
    """Starts the DataNode twice: for its time, and for its memory with scans and more reports."""
    with node.running(side) as seconds:
        spent_s, (_, start_mib) = cpu_s(node.pid), resident_mib(node)
        node.wait_for_log(f" {replicas} ")
    often = {"dfs.datanode.directoryscan.interval": "5s", "dfs.blockreport.intervalMsec": "3000"}
    with node.running(side, settings=often):
        node.wait_for_log(SCANNED[side], len(node.volumes) if side == "hdfsd" else 1)
        node.wait_for_log(REPORTED[side], 3)
        _, later_mib = resident_mib(node)
    return [side, f"{seconds:.1f}", f"{spent_s:.1f}", f"{start_mib:,}", f"{later_mib:,}"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--replicas", type=int, default=1_000_000)
    parser.add_argument("--volumes", type=int, default=4)
    parser.add_argument("--only", choices=REPORTED)
    options = parser.parse_args()
    with HdfsdSide.formatted() as namenode:
        ManyFiles(options.replicas).write_segment(namenode.current)
        node = DataNode(namenode.directory / "dn", namenode.address, options.volumes)
        with namenode.running(), node.running("hdfsd"):
            pass  # The first start formats the volumes.
        for index, volume in enumerate(node.volumes):
            lay_replicas(volume, range(index, options.replicas, options.volumes))
        lines = []
        for side in [options.only] if options.only else REPORTED:
            with namenode.running():
                lines.append(measure(side, node, options.replicas))
    table = markdown([f"DataNode with {options.replicas:,} replicas", *COLUMNS], lines)
    pages.publish(pages.SCALE, PART, table, is_full=options == parser.parse_args([]))


if __name__ == "__main__":
    main()
