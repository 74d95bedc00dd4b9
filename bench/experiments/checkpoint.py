"""Adapter. Measures a SecondaryNameNode's checkpoint of a million files: `make bench-checkpoint`.

The program prints the memory that the merge takes, the memory of loading the image once, and how
long the NameNode's clients wait meanwhile.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from time import monotonic

from bench.clients.namenode_client import USER, Refused, ask
from bench.experiments.full_namespace import write_image
from bench.servers.many_files import ManyFiles
from hdfsd.base.ids import Address, TxId
from hdfsd.editlog import files
from hdfsd.wire.messages import acl, client_namenode
from tests.support.real.commands import HDFSD
from tests.support.real.deployments import SingleSite
from tests.support.waiting import wait_for

LOAD = """
import gc, sys
from hdfsd.base.ids import TxId
from hdfsd.image.load import load
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.process.malloc_tuning import return_large_blocks
from hdfsd.namespace.state.inode import Limits, Permission
from hdfsd.namespace.state.tree import Namespace
gc.disable()
return_large_blocks(1 << 20)
path, disk = sys.argv[1], RealDisk()
load(disk.read(path, limit=disk.size(path)), Namespace(Limits(), Permission("", "", 0), 0), path)
"""
STEP_S = 0.01
READY_S = 900


def start(site: SingleSite, *words: str) -> subprocess.Popen[bytes]:
    """Starts a command as a child of this process, which `peak_mib` needs."""
    environment = os.environ | {"HADOOP_USER_NAME": USER, "HADOOP_CONF_DIR": str(site.conf_dir)}
    with open(site.root / f"{words[0]}.log", "ab") as log:
        return subprocess.Popen([*HDFSD, *words], stdout=log, stderr=log, env=environment)


def is_writable(address: Address) -> bool:
    with suppress(OSError, Refused):
        asyncio.run(mkdirs(address, "/ready"))
        return True
    return False


async def mkdirs(address: Address, path: str) -> None:
    mode = acl.FsPermissionProto(perm=0o755)
    await ask(
        address,
        "mkdirs",
        client_namenode.MkdirsRequestProto(src=path, masked=mode, createParent=True),
    )


def peak_mib(process: subprocess.Popen[bytes]) -> float:
    """Waits for the process, and returns the largest resident size of it and its children."""
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0, f"{process.args!r}: {process.returncode}"
    return usage.ru_maxrss / 1024


def is_running(process: subprocess.Popen[bytes]) -> bool:
    """Checks the process without collecting its exit status, which `peak_mib` needs."""
    return os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None


async def delays_s(address: Address, process: subprocess.Popen[bytes]) -> list[float]:
    """Writes while the process runs, and returns the duration of each write in ascending order."""
    found = []
    while is_running(process):
        began = monotonic()
        await mkdirs(address, f"/during/{len(found)}")
        found.append(monotonic() - began)
        await asyncio.sleep(STEP_S)
    return sorted(found)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=1_000_000)
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        # No DataNode reports the blocks.
        site = SingleSite(Path(directory), {"dfs.namenode.safemode.threshold-pct": 0})
        assert start(site, "namenode", "-format").wait() == 0
        current = site.root / "name/current"
        write_image([current], TxId(1), ManyFiles(asked.files))
        image = current / files.image_name(TxId(1))
        print(f"image: {image.stat().st_size >> 20} MiB", flush=True)
        loading = subprocess.Popen([sys.executable, "-c", LOAD, str(image)])
        print(f"loading it once: {peak_mib(loading):.0f} MiB", flush=True)
        namenode = start(site, "namenode")
        try:
            wait_for("the NameNode", lambda: is_writable(site.address), READY_S)
            began = monotonic()
            checkpoint = start(site, "secondarynamenode", "-checkpoint", "force")
            waits = asyncio.run(delays_s(site.address, checkpoint))
            took_s = monotonic() - began
            print(f"checkpoint: {peak_mib(checkpoint):.0f} MiB, {took_s:.0f} s", flush=True)
            print(
                f"{len(waits)} writes meanwhile: median {waits[len(waits) // 2] * 1000:.1f} ms,"
                f" 99 % {waits[len(waits) * 99 // 100] * 1000:.1f} ms, worst"
                f" {waits[-1] * 1000:.0f} ms"
            )
        finally:
            namenode.terminate()
            namenode.wait()
    return 0


if __name__ == "__main__":
    sys.exit(main())
