"""Adapter. Converts an image of a million files to text: `make bench-images`.

The program runs `oiv -p Delimited` of Hadoop and of hdfsd in turn, times each process from its
start to its end, and compares what they write.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
from filecmp import cmp
from pathlib import Path
from statistics import median
from time import monotonic

from bench.servers.many_files import ManyFiles
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.interop import hadoop

COMMANDS = {
    "Hadoop": ["java", "-cp", f"{hadoop.jars()}/*", hadoop.OIV],
    "hdfsd": [sys.executable, "-m", "hdfsd.cli.main", "oiv"],
}


def write_image(path: Path, count: int) -> None:
    namespace = Namespace(Limits(), Permission("root", "supergroup", 0o755), 0)
    for op in ManyFiles(count).ops():
        apply(namespace, op, 0)
    with open(path, "wb") as target:
        target.writelines(save(namespace, ImageHeader(1, TxId(1))))


def timed(command: list[str]) -> tuple[float, float, float]:
    """Runs the command, and returns its seconds, its CPU seconds and its largest RSS in MiB."""
    began = monotonic()
    process = os.posix_spawnp(command[0], command, os.environ)
    _, status, usage = os.wait4(process, 0)
    if status:
        sys.exit(f"{' '.join(command)}: status {status}")
    return monotonic() - began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--image", type=Path, help="use this image instead of making one")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="hdfsd-bench-images-") as directory:
        image = options.image or Path(directory, "fsimage")
        if options.image is None:
            write_image(image, options.files)
        rounds: dict[str, list[tuple[float, float, float]]] = {name: [] for name in COMMANDS}
        outputs = [Path(directory, name) for name in COMMANDS]
        theirs, ours = outputs
        for _ in range(options.rounds):
            for (name, command), output in zip(COMMANDS.items(), outputs, strict=True):
                words = ["-p", "Delimited", "-i", str(image), "-o", str(output)]
                rounds[name].append(timed([*command, *words]))
        if not cmp(theirs, ours, shallow=False):
            sys.exit("the outputs differ")
    print(f"oiv -p Delimited, medians of {options.rounds} runs")
    for name, found in rounds.items():
        seconds, processor, mib = map(median, zip(*found, strict=True))
        print(f"{name:>8}: {seconds:.1f} s, {processor:.1f} s of processor time, {mib:.0f} MiB")


if __name__ == "__main__":
    main()
