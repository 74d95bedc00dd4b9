"""Adapter. Copies and mirrors a cluster of an old Hadoop into hdfsd."""

from __future__ import annotations

import posixpath
import random
import secrets
from contextlib import closing
from dataclasses import replace
from pathlib import Path

from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.io.site import read_configuration
from hdfsd.tools.copying.handles import plain_file
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import SingleSite

BLOCK_BYTES = 1 << 20
SIZES = {
    "empty": 0,
    "kept": 2 * BLOCK_BYTES + 77,
    "rewritten": 5000,
    "appended": 700,
    "deleted": 1,
    "old/moved": 900,
}


def copy_and_mirror_twice(conf_dir: Path, source_url: str, work: Path) -> None:
    """Runs `distcp -update` and `mirror` before and after changes, and compares every byte.

    The files are made in a new directory of the cluster `source_url`, which `conf_dir` describes.
    The target is a new cluster of hdfsd below `work`."""
    top, dice = f"/copies-{secrets.token_hex(4)}", random.Random(0)
    with (
        SingleSite(work / top[1:], {"dfs.heartbeat.interval": 1}) as site,
        closing(FileSystems(read_configuration(str(conf_dir)))) as filesystems,
    ):
        source, target = filesystems.of(source_url), filesystems.of(f"hdfs://{site.address}")
        assert isinstance(source, HdfsFileSystem)
        assert isinstance(target, HdfsFileSystem)
        site.create()
        site.start("datanode")
        site.processes.wait_for("the target has space", lambda: target.capacity().remaining)
        files: dict[str, bytes] = {}
        new = replace(plain_file(0o022), block_size=BLOCK_BYTES)

        def write(name: str, size: int) -> None:
            files[name] = dice.randbytes(size)
            with source.create(f"{top}/{name}", new) as writer:
                writer.write(files[name])

        def copy(*words: str, to: str) -> dict[str, bytes]:
            output_of(
                run_hdfsd("--config", str(conf_dir), *words, source.uri + top, target.uri + to)
            )
            return _contents(target, to)

        for name, size in SIZES.items():
            write(name, size)
        assert copy("distcp", "-update", to="/copy") == files
        kept_id = target.status("/copy/kept").file_id
        # No snapshot report shows that this file grows, so the mirror must see that it is open.
        with source.create(f"{top}/open", new) as writer:
            assert copy("mirror", "--once", to="/mirror") == files | {"open": b""}
            files["open"] = dice.randbytes(3000)
            writer.write(files["open"])

        write("rewritten", SIZES["rewritten"])
        write("created", 300)
        source.append(f"{top}/appended", iter([b"more"]), new_block=False)
        files["appended"] += b"more"
        source.move(f"{top}/old", f"{top}/new")
        files["new/moved"] = files.pop("old/moved")
        source.delete(f"{top}/deleted", recursive=False)
        del files["deleted"]

        assert copy("distcp", "-update", "-delete", to="/copy") == files
        assert target.status("/copy/kept").file_id == kept_id
        assert copy("mirror", "--once", to="/mirror") == files


def _contents(filesystem: HdfsFileSystem, top: str) -> dict[str, bytes]:
    found, waiting = {}, [top]
    while waiting:
        for entry in filesystem.children(waiting.pop()):
            if entry.is_directory:
                waiting.append(entry.path)
            else:
                found[posixpath.relpath(entry.path, top)] = b"".join(filesystem.read(entry.path))
    return found
