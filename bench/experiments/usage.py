"""Adapter. Compares `hdfsd usage --image` with Hadoop's `oiv -p Delimited`: `make bench-usage`.

It also starts hdfsd's NameNode from the same image, whose memory is the limit for the report.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import sys
from collections.abc import Iterator
from pathlib import Path

from bench.experiments.images import COMMANDS, timed
from bench.report import pages
from bench.servers.single_namenode import HdfsdSide
from hdfsd.base.ids import FIRST_BLOCK_ID, ROOT_INODE_ID
from hdfsd.journal.editlog.files import md5_line, md5_name
from hdfsd.journal.editlog.ops import ACL_GROUP, AclEntry
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import StringNumbers
from hdfsd.namenode.image.sections import ImageReader, delimited
from hdfsd.namenode.image.string_table import string_records
from hdfsd.protocol.wire.integers import UINT64_MAX
from hdfsd.protocol.wire.messages import fsimage as pb
from hdfsd.protocol.wire.messages import hdfs

TIME_SHARE_MAX = 0.2
TOPS, OWNERS = 100, 50
NOW_MS, BLOCK_BYTES = 1_790_000_000_000, 128 << 20
KINDS = {"plain": 1000, "a site": 20}
"""The number of files in each directory, for each kind of image."""
_INODE = pb.INodeSection.INode


class Image:
    """Files in directories below TOPS directories. At a site, each inode has an ACL, a fifth of the
    files are striped, a tenth have three blocks, and a snapshot keeps 1 % of the directories."""

    def __init__(self, files: int, kind: str) -> None:
        self._is_site, self._width = kind != "plain", KINDS[kind]
        self._leaves, self._strings = files // self._width, StringNumbers()
        self._first_leaf = ROOT_INODE_ID + 1 + TOPS
        self._first_file = self._first_leaf + self._leaves
        self._end = self._first_file + self._leaves * self._width

    def chunks(self, info: pb.NameSystemSection) -> Iterator[bytes]:
        info.genstampV2, info.lastAllocatedBlockId = 1 << 40, 1 << 40
        info.lastAllocatedStripedBlockId = (1 << 63) + (1 << 40)
        parts = {sections.NS_INFO: [info], sections.INODE: self._inodes()}
        parts[sections.INODE_DIR] = self._entries()
        if self._is_site:
            parts[sections.SNAPSHOT], parts[sections.SNAPSHOT_DIFF] = self._snapshot()
        records = [(name, map(delimited, messages)) for name, messages in parts.items()]
        return sections.write([*records, (sections.STRING_TABLE, string_records(self._strings))])

    def _directory(self, inode_id: int, name: bytes) -> pb.INodeSection.INode:
        inode = _INODE(type=_INODE.DIRECTORY, id=inode_id, name=name)
        found = inode.directory
        found.modificationTime, found.nsQuota, found.dsQuota = NOW_MS, UINT64_MAX, UINT64_MAX
        self._own(found, inode_id, 0o755)
        return inode

    def _own(
        self, inode: pb.INodeSection.INodeFile | pb.INodeSection.INodeDirectory, at: int, mode: int
    ) -> None:
        inode.permission = self._strings.permission(f"user{at % OWNERS}", "staff", mode)
        if self._is_site:
            entries = AclEntry(ACL_GROUP, 0, 5, None), AclEntry(ACL_GROUP, 0, 7, "analysts")
            inode.acl.CopyFrom(self._strings.acl(entries))

    def _inodes(self) -> Iterator[pb.INodeSection | pb.INodeSection.INode]:
        yield pb.INodeSection(lastInodeId=self._end, numInodes=self._end - ROOT_INODE_ID)
        yield self._directory(ROOT_INODE_ID, b"")
        # Hadoop writes inodes in the order of a hash table, so these ids do not ascend either.
        for number, inode_id in enumerate(range(self._first_file, self._end)):
            yield self._file(number, inode_id)
        for inode_id in range(ROOT_INODE_ID + 1, self._first_file):
            yield self._directory(inode_id, b"d%09d" % inode_id)

    def _file(self, number: int, inode_id: int) -> pb.INodeSection.INode:
        inode = _INODE(type=_INODE.FILE, id=inode_id, name=b"part-%09d.orc" % number)
        file, is_striped = inode.file, self._is_site and number % 5 == 1
        file.modificationTime = file.accessTime = NOW_MS - number * 5000
        file.preferredBlockSize, file.storagePolicyID = BLOCK_BYTES, 0
        self._own(file, number // self._width, 0o644)
        if is_striped:
            file.blockType, file.erasureCodingPolicyID = hdfs.STRIPED, 1
        else:
            file.blockType, file.replication = hdfs.CONTIGUOUS, 3
        first = (1 << 63) + 16 * number if is_striped else FIRST_BLOCK_ID + 3 * number
        for more in range(3 if self._is_site and number % 10 == 0 else 1):
            file.blocks.add(
                blockId=first + more, genStamp=1001 + number, numBytes=1 + number % 9**7
            )
        return inode

    def _leaves_of(self, top: int) -> range:
        return range(self._first_leaf + top, self._first_file, TOPS)

    def _entries(self) -> Iterator[pb.INodeDirectorySection.DirEntry]:
        entry, tops = pb.INodeDirectorySection.DirEntry, range(ROOT_INODE_ID + 1, self._first_leaf)
        yield entry(parent=ROOT_INODE_ID, children=tops)
        for top in range(self._is_site, TOPS):  # At a site, the first one has been emptied.
            yield entry(parent=tops[top], children=self._leaves_of(top))
        for leaf in range(self._leaves):
            first = self._first_file + leaf * self._width
            yield entry(parent=self._first_leaf + leaf, children=range(first, first + self._width))

    def _snapshot(self) -> tuple[list[object], list[object]]:
        top, deleted, diffs = ROOT_INODE_ID + 1, self._leaves_of(0), pb.SnapshotDiffSection
        head = pb.SnapshotSection(snapshotCounter=1, snapshottableDir=[top], numSnapshots=1)
        snapshot = pb.SnapshotSection.Snapshot(snapshotId=0, root=self._directory(top, b"s0"))
        entry = diffs.DiffEntry(type=diffs.DiffEntry.DIRECTORYDIFF, inodeId=top, numOfDiff=1)
        diff = diffs.DirectoryDiff(
            snapshotId=0, childrenSize=len(deleted), isSnapshotRoot=True, deletedINode=deleted
        )
        return [head, snapshot], [entry, diff]


def measure(files: int, kind: str) -> str:
    """Returns one row of the table."""
    with HdfsdSide.formatted() as namenode:
        (image,) = (path for path in namenode.current.glob("fsimage_*") if not path.suffix)
        empty = ImageReader(image.read_bytes(), str(image))
        info = empty.records(sections.NS_INFO).take(pb.NameSystemSection)
        digest = hashlib.md5(usedforsecurity=False)
        with open(image, "wb") as target:
            for chunk in Image(files, kind).chunks(info):
                target.write(chunk)
                digest.update(chunk)
        Path(md5_name(str(image))).write_text(md5_line(digest.hexdigest(), image.name))
        report = namenode.directory / "report.json"
        usage = f"exec {sys.executable} -m hdfsd.cli.main usage --json --image {image} >{report}"
        seconds, _, mib = timed(["sh", "-c", usage])
        if json.loads(report.read_text())["total"]["files"] != files:
            sys.exit(f"the report does not have {files} files")
        words = ["-p", "Delimited", "-i", str(image), "-o", "/dev/null"]
        hadoop_s, _, hadoop_mib = timed([*COMMANDS["Hadoop"], *words])
        with namenode.running():
            namenode_mib = namenode.needed_mib()
    is_met = seconds <= TIME_SHARE_MAX * hadoop_s and mib <= namenode_mib
    cells = (
        *(kind, f"{seconds:.1f}", f"{hadoop_s:.0f}", f"{seconds / hadoop_s:.2f}"),
        *(f"{one:,.0f}" for one in (mib, namenode_mib, hadoop_mib)),
        "met" if is_met else "**missed**",
    )
    print(row := f"| {' | '.join(cells)} |", flush=True)
    return row


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=10_000_000, help="a multiple of 1,000")
    options = parser.parse_args()
    head = (
        f"| {options.files:,} files | `hdfsd usage`, s | Hadoop's `oiv`, s | share of the time"
        " | `hdfsd usage`, MiB | hdfsd's NameNode, MiB | Hadoop's `oiv`, MiB | targets |"
    )
    rows = [head, "|---" * 8 + "|", *(measure(options.files, kind) for kind in KINDS)]
    pages.show("\n".join(rows))


if __name__ == "__main__":
    main()
