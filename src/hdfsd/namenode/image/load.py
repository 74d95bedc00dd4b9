"""Core. Loads an image into a new namespace.

Anything that the namespace can't represent ends the load with NotBuilt, naming the file and the
section, so an image that loads is complete. The caller verifies the MD5 digest.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Any, Literal, cast

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import ROOT_INODE_ID, BlockId, GenStamp, InodeId, TxId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import (
    CacheDirective,
    CachePool,
    DelegationKey,
    DelegationTokenIdentifier,
)
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.inodes import InodeUnpacker, repaired_blocks
from hdfsd.namenode.image.load_snapshots import SnapshotLoader
from hdfsd.namenode.image.packing import StringTable
from hdfsd.namenode.image.repairs import Repairs
from hdfsd.namenode.image.sections import ImageHeader, ImageReader, Records, has_valid_texts
from hdfsd.namenode.image.string_table import read_strings
from hdfsd.namenode.namespace.state import inode_records, usage
from hdfsd.namenode.namespace.state.tables.retained import (
    EcPolicyRecord,
    layout_of_schema,
    schema_in,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.layout import BUILT_IN
from hdfsd.protocol.erasure.policies import CODERS
from hdfsd.protocol.wire.integers import int32, int64
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs
from hdfsd.protocol.wire.messages import fsimage as pb

REQUIRED_SECTIONS = (sections.NS_INFO, sections.STRING_TABLE, sections.INODE, sections.INODE_DIR)


Field = Literal["file", "directory", "symlink"]


def load(
    data: bytes, namespace: Namespace, where: str, repaired: Callable[[str], None] | None = None
) -> ImageHeader:
    """Fills a new Namespace from the image `where` (a file name, for errors).

    If `repaired` is given, the contradictions that Hadoop tolerates are repaired, and the function
    receives a sentence for each repair. Otherwise they are errors.

    Raises CorruptData or NotBuilt; the namespace must be discarded then.
    """
    return result_of(load_in_steps(data, namespace, where, repaired))


def result_of[T](steps: Generator[object, None, T]) -> T:
    """Runs stepwise work to its end without pausing, and returns its result."""
    while True:
        try:
            next(steps)
        except StopIteration as done:
            value: T = done.value
            return value


def load_in_steps(
    data: bytes, namespace: Namespace, where: str, repaired: Callable[[str], None] | None = None
) -> Generator[tuple[int, int], None, ImageHeader]:
    """Works like `load`, but pauses now and then. It yields (inodes loaded, total inodes)."""
    reader, repairs = ImageReader(data, where, sizes=namespace.sizes), Repairs(repaired)
    for name in REQUIRED_SECTIONS:
        if name not in reader.sections:
            raise CorruptData(where, None, f"the section {name} is missing")
    header = _load_header(reader, namespace)
    strings = read_strings(reader)
    _load_erasure_coding(reader, namespace)
    inodes = _InodeLoader(reader, namespace, strings, repairs)
    yield from inodes.run()
    snapshots = SnapshotLoader(reader, namespace, inodes.unpacker, repairs)
    snapshots.references(as_columns=inodes.count >= namespace.sizes.columns_from)
    snapshots.snapshots()
    yield from _load_directories(
        reader, snapshots, inodes.count, namespace.sizes.loaded_directories_step
    )
    snapshots.diffs()
    _load_files_under_construction(reader, namespace, repairs)
    _load_secrets(reader, namespace)
    _load_cache(reader, namespace, repairs)
    usage.count_all(namespace)
    return header


# -- sections around the tree ----------------------------------------------------------------


def _messages(reader: ImageReader, name: str) -> Iterator[Message]:
    """Yields the records of a section. Raises CorruptData for a text that is not UTF-8, because the
    next image could not be saved with it."""
    for message in reader.messages(name):
        if not has_valid_texts(message):
            raise reader.place_of(name).corrupt(f"a text in {message.DESCRIPTOR.name} is not UTF-8")
        yield message


def _load_header(reader: ImageReader, namespace: Namespace) -> ImageHeader:
    info = cast("pb.NameSystemSection", next(reader.messages(sections.NS_INFO)))
    namespace.gen_stamp_v1 = GenStamp(info.genstampV1)
    namespace.gen_stamp_v1_limit = GenStamp(info.genstampV1Limit)
    namespace.gen_stamp = GenStamp(info.genstampV2)
    namespace.last_block_id = BlockId(info.lastAllocatedBlockId)
    if info.HasField("lastAllocatedStripedBlockId"):
        namespace.last_striped_block_id = BlockId(int64(info.lastAllocatedStripedBlockId))
    if info.HasField("rollingUpgradeStartTime"):
        namespace.retained.rolling_upgrade_start_ms = info.rollingUpgradeStartTime
    return ImageHeader(info.namespaceId, TxId(info.transactionId), reader.layout_version)


def _load_erasure_coding(reader: ImageReader, namespace: Namespace) -> None:
    for message in _messages(reader, sections.ERASURE_CODING):
        for policy in cast("pb.ErasureCodingSection", message).policies:
            record = _ec_policy(policy, namespace, f"{reader.where} ({sections.ERASURE_CODING})")
            namespace.retained.ec_policies[record.name] = record


def _ec_policy(
    policy: hdfs.ErasureCodingPolicyProto, namespace: Namespace, where: str
) -> EcPolicyRecord:
    """Converts a stored policy. As in Hadoop, one whose codec is unknown or whose cells are too
    large now is disabled."""
    schema = None if policy.id in BUILT_IN else schema_in(policy)
    layout = BUILT_IN[policy.id] if schema is None else layout_of_schema(schema)
    state = policy.state
    if not (layout.stripe_bytes and layout.parity_units):
        problem = f"The erasure coding policy with id {policy.id} has no valid schema"
        raise CorruptData(where, None, problem)
    is_usable = layout.codec in CODERS and layout.cell_bytes <= namespace.limits.ec_cell_bytes_max
    if state == hdfs.ENABLED and not is_usable:
        state = hdfs.DISABLED
    return EcPolicyRecord(policy.id, layout.name, state, schema)


def _load_files_under_construction(
    reader: ImageReader, namespace: Namespace, repairs: Repairs
) -> None:
    # Checks that the section agrees with the leases, which were restored with the files.
    records = reader.records(sections.FILES_UNDERCONSTRUCTION)
    while records:
        entry = records.take(pb.FilesUnderConstructionSection.FileUnderConstructionEntry)
        inode_id = InodeId(entry.inodeId)
        if not namespace.has(inode_id) or namespace.writer_of(inode_id) is None:
            problem = (
                f"{entry.fullPath!r} (inode {inode_id}) is listed as open, but is not an open file"
            )
            _tolerate(repairs, records, problem, "it gets no lease")


def _tolerate(repairs: Repairs, records: Records, problem: str, remedy: str) -> None:
    if repairs.is_strict:
        raise records.corrupt(problem)
    repairs.note(problem, remedy)


def _load_secrets(reader: ImageReader, namespace: Namespace) -> None:
    retained = namespace.retained
    for message in _messages(reader, sections.SECRET_MANAGER):
        if isinstance(message, pb.SecretManagerSection):
            retained.delegation_key_id = int32(message.currentId)
            retained.delegation_sequence_number = int32(message.tokenSequenceNumber)
        elif isinstance(message, pb.SecretManagerSection.DelegationKey):
            key = message.key if message.HasField("key") else None
            retained.delegation_keys[int32(message.id)] = DelegationKey(
                int32(message.id), int64(message.expiryDate), key
            )
        else:
            token = cast("pb.SecretManagerSection.PersistToken", message)
            retained.delegation_tokens[int32(token.sequenceNumber)] = (
                DelegationTokenIdentifier(
                    token.owner,
                    token.renewer,
                    token.realUser,
                    int64(token.issueDate),
                    int64(token.maxDate),
                    int32(token.sequenceNumber),
                    int32(token.masterKeyId),
                ),
                int64(token.expiryDate),
            )


def _load_cache(reader: ImageReader, namespace: Namespace, repairs: Repairs) -> None:
    retained = namespace.retained
    for message in _messages(reader, sections.CACHE_MANAGER):
        if isinstance(message, pb.CacheManagerSection):
            retained.next_directive_id = message.nextDirectiveId
        elif isinstance(message, client_namenode.CachePoolInfoProto):
            retained.cache_pools[message.poolName] = CachePool(
                message.poolName,
                _field(message, "ownerName"),
                _field(message, "groupName"),
                _field(message, "mode"),
                _field(message, "limit"),
                _field(message, "maxRelativeExpiry"),
                _field(message, "defaultReplication"),
            )
        else:
            directive = cast("client_namenode.CacheDirectiveInfoProto", message)
            if directive.pool not in retained.cache_pools:
                raise CorruptData(
                    f"{reader.where} (CACHE_MANAGER)",
                    None,
                    f"directive {directive.id} is in the pool {directive.pool!r}, which is missing",
                )
            if directive.expiration.isRelative:
                problem = f"directive {directive.id} has a relative expiration"
                records = reader.records(sections.CACHE_MANAGER)
                _tolerate(repairs, records, problem, "it is taken as a time")
            retained.cache_directives[directive.id] = _directive(directive)


def _directive(message: client_namenode.CacheDirectiveInfoProto) -> CacheDirective:
    expiration = message.expiration.millis if message.HasField("expiration") else None
    return CacheDirective(
        message.id,
        _field(message, "path"),
        _field(message, "replication"),
        _field(message, "pool"),
        expiration,
    )


def _field(message: Any, name: str) -> Any:
    return getattr(message, name) if message.HasField(name) else None


# -- the tree --------------------------------------------------------------------------------


class _InodeLoader:
    """Loads the section INODE into rows."""

    def __init__(
        self, reader: ImageReader, namespace: Namespace, strings: StringTable, repairs: Repairs
    ) -> None:
        self._repairs = repairs
        self._records = reader.records(sections.INODE)
        self._section = reader.place_of(sections.INODE)
        self._namespace = namespace
        self.unpacker = InodeUnpacker(namespace, strings)
        self._has_root = False
        self.count = 0
        self._last_id = 0

    def run(self) -> Generator[tuple[int, int]]:
        records = self._records
        head = records.take(pb.INodeSection)
        self._last_id = head.lastInodeId
        self.count = head.numInodes
        for start in range(0, self.count, size := self._namespace.sizes.batch_rows):
            yield start, self.count
            self._restore_next(min(size, self.count - start))
            if not records and not self._repairs.is_strict:
                break
        # Hadoop reads to the end of the section, whatever its head says.
        while records and not self._repairs.is_strict:
            self._next()
        if (found := self._namespace.inode_count) != self.count:
            self._repairs.note(f"the image has {found} inodes, not {self.count}", "all are loaded")
        records.finish()
        if not self._has_root:
            raise self._section.corrupt(f"the root directory (inode {ROOT_INODE_ID}) is missing")
        self._namespace.last_inode_id = InodeId(self._last_id)
        self._namespace.snapshots.last_inode_id = self._last_id

    def _restore_next(self, count: int) -> None:
        if self.count < self._namespace.sizes.columns_from:
            left: Iterable[object] = range(count)
        else:
            from hdfsd.namenode.image.columns.load_inodes import restore_ordinary

            left = restore_ordinary(
                self._records, count, self._namespace, self.unpacker, self._last_id
            )
        for _ in left:
            if not self._records and not self._repairs.is_strict:
                return
            self._next()

    @restated_in("namenode.image.columns.load_inodes._restore_columns")
    def _next(self) -> None:
        records = self._records
        inode = records.take(pb.INodeSection.INode)
        field, restore_inode = _RESTORE[inode.type]
        if not inode.HasField(field):
            raise records.corrupt(f"inode {inode.id} has no {field} data")
        if inode.id > self._last_id:
            problem = f"inode {inode.id} is above the last id {self._last_id}"
            _tolerate(self._repairs, records, problem, "the last id is raised")
            self._last_id = inode.id
        try:
            restore_inode(self, inode)
        except (KeyError, ValueError, OverflowError, TypeError) as error:
            raise records.corrupt(
                f"inode {inode.id} has an invalid value ({type(error).__name__}: {error})"
            ) from error
        except CorruptData as error:
            raise records.corrupt(error.cause) from error

    @restated_in("namenode.image.columns.load_inodes._restore_columns")
    def _file(self, inode: pb.INodeSection.INode) -> None:
        file = inode.file
        row = self.unpacker.file(inode.id, inode.name, file)
        blocks = repaired_blocks(row.inode_id, row.blocks, file.preferredBlockSize, self._repairs)
        if blocks is not row.blocks:
            row = row._replace(blocks=blocks)
        inode_records.restore_file(self._namespace, row)

    @restated_in("namenode.image.columns.load_inodes._restore_columns")
    def _directory(self, inode: pb.INodeSection.INode) -> None:
        row = self.unpacker.directory(inode.id, inode.name, inode.directory)
        if inode.id == ROOT_INODE_ID and not self._has_root:
            self._has_root = True
            inode_records.restore_root(self._namespace, row)
        else:
            inode_records.restore_directory(self._namespace, row)

    def _symlink(self, inode: pb.INodeSection.INode) -> None:
        row = self.unpacker.symlink(inode.id, inode.name, inode.symlink)
        inode_records.restore_symlink(self._namespace, row)


_RESTORE: dict[int, tuple[Field, Callable[[_InodeLoader, pb.INodeSection.INode], None]]] = {
    pb.INodeSection.INode.FILE: ("file", _InodeLoader._file),
    pb.INodeSection.INode.DIRECTORY: ("directory", _InodeLoader._directory),
    pb.INodeSection.INode.SYMLINK: ("symlink", _InodeLoader._symlink),
}
"""The field and the method that restore each type of inode. Bound methods in the loader would form
a cycle that keeps the whole image in memory."""


def _load_directories(
    reader: ImageReader, snapshots: SnapshotLoader, inodes: int, step: int
) -> Generator[tuple[int, int]]:
    records = reader.records(sections.INODE_DIR)
    while records:
        snapshots.directories(records, step)
        if records:
            yield inodes, inodes
