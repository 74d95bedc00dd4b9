"""Core. Counts what an image holds, and estimates the memory that a NameNode needs for it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from hdfsd.base.containers.id_index import THIN_BITS
from hdfsd.base.ids import FIRST_BLOCK_ID, NAMENODE_LAYOUT_VERSION, ROOT_INODE_ID
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.namespace.state.tables.retained import layout_of_schema, schema_in
from hdfsd.namenode.namespace.state.tables.storage_policy import PROVIDED_ID
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.protocol.erasure.policies import CODERS
from hdfsd.protocol.wire.messages import fsimage as pb

MIB_PER_MILLION_FILES = 171.4
MIB_PER_MILLION_REPLICAS = 21.5 / 3
"""The slopes for files with short names and one block, measured with 10 M of them."""
SPARSE_ID_BYTES = 8
"""The memory that a scattered id needs beyond one in a full page (base.containers.id_index)."""
PROGRESS_INODES = 10_000
HADOOP_2_LAYOUT, HADOOP_3_2_LAYOUT = -63, -65


@dataclass(slots=True)
class Survey:
    layout_version: int
    inodes: int = 0
    blocks: int = 0
    """The rows of the block map: one for a block, and for a group one more than it has units."""
    replicas: int = 0
    striped_files: int = 0
    provided: int = 0
    """The files that have the storage policy PROVIDED themselves."""
    unknown_codecs: tuple[str, ...] = ()
    """The erasure coding policies that files use and that hdfsd has no codec for."""
    is_upgrading: bool = False
    inode_ids: int = 0
    block_ids: int = 0
    """The ids that the namespace has ever given out, also to files that are deleted now."""
    namespace_id: int = 0
    txid: int = 0
    acls: int = 0
    """The files and directories that have an ACL."""

    @property
    def is_older(self) -> bool:
        """Whether a Hadoop before 3.4 wrote the image. Layout versions count downwards."""
        return self.layout_version > NAMENODE_LAYOUT_VERSION

    @property
    def is_of_hadoop_2(self) -> bool:
        return self.layout_version >= HADOOP_2_LAYOUT

    @property
    def memory_bytes(self) -> int:
        """The memory beyond that of an empty NameNode. The measured slope does not separate a file
        from its block, so the larger of both numbers counts."""
        files = max(self.inodes, self.blocks) * MIB_PER_MILLION_FILES
        gaps = _gap_bytes(self.inodes, self.inode_ids) + _gap_bytes(self.blocks, self.block_ids)
        return gaps + round(files / 1e6 * 2**20) + self.replica_bytes

    @property
    def replica_bytes(self) -> int:
        """The memory that the reports of the DataNodes add to a loaded namespace."""
        return round(self.replicas * MIB_PER_MILLION_REPLICAS / 1e6 * 2**20)


def _gap_bytes(used: int, given: int) -> int:
    """Returns the cost of evenly spread unused ids. In a page, each of them takes 4 bytes."""
    return used * SPARSE_ID_BYTES if given > used << THIN_BITS else 4 * max(0, given - used)


def survey(reader: ImageReader, progress: Callable[[int, int], None] | None = None) -> Survey:
    """Reads every record of an image without keeping it. `progress` gets the number of inodes that
    are done and their total. Raises CorruptData."""
    found, layouts = Survey(reader.layout_version), dict(BUILT_IN) | dict(_own_layouts(reader))
    unknown: set[str] = set()
    total = 0
    for name in reader.sections:
        for message in reader.messages(name):
            if isinstance(message, pb.NameSystemSection):
                found.namespace_id, found.txid = message.namespaceId, message.transactionId
                found.is_upgrading = message.HasField("rollingUpgradeStartTime")
                found.block_ids = message.lastAllocatedBlockId - FIRST_BLOCK_ID + 1
            elif isinstance(message, pb.INodeSection):
                total = message.numInodes
                found.inode_ids = message.lastInodeId - ROOT_INODE_ID + 1
            elif isinstance(message, pb.INodeSection.INode):
                if progress and found.inodes % PROGRESS_INODES == 0:
                    progress(found.inodes, total)
                found.inodes += 1
                file, blocks = message.file, len(message.file.blocks)
                found.acls += file.HasField("acl") or message.directory.HasField("acl")
                found.provided += file.storagePolicyID == PROVIDED_ID
                if not (policy := file.erasureCodingPolicyID):
                    found.blocks += blocks
                    found.replicas += blocks * file.replication
                    continue
                found.striped_files += 1
                layout = layouts.get(policy)
                if layout is None or layout.codec not in CODERS:
                    unknown.add(layout.name if layout else f"id {policy}")
                units = layout.data_units + layout.parity_units if layout else 0
                found.blocks += blocks * (1 + units)
                found.replicas += blocks * units
    found.unknown_codecs = tuple(sorted(unknown))
    return found


def _own_layouts(reader: ImageReader) -> Iterator[tuple[int, Layout]]:
    for message in reader.messages(sections.ERASURE_CODING):
        assert isinstance(message, pb.ErasureCodingSection)
        for policy in message.policies:
            if policy.id not in BUILT_IN:
                yield policy.id, layout_of_schema(schema_in(policy))
