"""SecondaryNameNodes and NameNodes of Hadoop and ours, in both combinations."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path

import pytest
from hdfs_native import Client

from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.editlog import files
from hdfsd.namenode.secondary.merge import SegmentToMerge, merged
from hdfsd.namenode.storage.name_directories import NameStorage
from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop

pytestmark = pytest.mark.interop


def merge_again(directory: Path, into: Path) -> None:
    """Our image from the files that another SecondaryNameNode merged."""
    storage = NameStorage(disk=RealDisk(), image_dirs=[str(directory)], edits_dirs=[])
    newest, base = storage.images()[:2]
    info: NamespaceInfo = storage.read_info()
    found = [files.parse_segment(path.name) for path in sorted((directory / "current").iterdir())]
    segments = [
        SegmentToMerge(
            str(directory / "current" / segment.name),
            TxId(segment.last_txid),
            lambda name=segment.name: iter([(directory / "current" / name).read_bytes()]),
        )
        for segment in found
        if segment is not None
        and segment.last_txid is not None
        and base.txid < segment.last_txid <= newest.txid
    ]
    image = merged(info, base.path, lambda: storage.read_image(base), segments, "")
    into.write_bytes(b"".join(image))


def save_while_clients_write(site: SingleCluster) -> None:
    """The image has to end where a segment does. (Hadoop's NameNode refuses this.)"""
    site.shell.must("dfs", "-mkdir", "/busy")
    site.shell.must("dfs", "-chmod", "777", "/busy")
    client = Client(f"hdfs://{site.at('nn')}")
    made, is_saved = count(), threading.Event()

    def write() -> None:
        while not is_saved.is_set():
            client.mkdirs(f"/busy/{next(made)}", 0o755, True)

    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write)
        try:
            site.shell.must("dfsadmin", "-saveNamespace")
        finally:
            is_saved.set()
        writing.result()


@pytest.mark.parametrize(("namenode", "secondary"), [(HDFSD, HADOOP), (HADOOP, HDFSD)])
def test_a_namenode_starts_with_the_image_of_the_other_side(
    hadoop: Hadoop, namenode: str, secondary: str
) -> None:
    kinds = {"nn": namenode, "secondary": secondary}
    site = SingleCluster(hadoop, kinds, {"dfs.namenode.checkpoint.period": "0"})
    shell = site.shell
    site.create()
    shell.must("dfs", "-mkdir", "-p", "/a/b/c", "/d")
    shell.must("dfs", "-touchz", "/a/file", "/d/file")
    shell.must("dfs", "-setfacl", "-m", "user:ann:rwx", "/d")
    shell.must("dfs", "-rm", "-r", "-skipTrash", "/a/b")
    if namenode == HDFSD:
        save_while_clients_write(site)
    site.prepare("secondary", "-checkpoint", "force")
    newest = max(site.images("secondary"))
    assert newest == max(site.images("nn"))
    if secondary == HADOOP:
        ours = site.root / "ours"
        merge_again(site.directory("secondary"), ours)
        assert shell.xml_of("oiv", ours) == shell.xml_of("oiv", site.newest_image("secondary"))

    # The NameNode has to start with the new image. While it runs, it works on the segments itself.
    site.kill("nn")
    for segment in site.current("nn").glob("edits_0*"):
        segment.unlink()
    site.start("nn")
    shell.must("dfs", "-test", "-e", "/d/file")
