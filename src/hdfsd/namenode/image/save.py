"""Core. Encodes a namespace as an image. It does no I/O, so that a forked child can run it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from hdfsd.base.paths import RESERVED_INODES
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import CacheDirective, CachePool
from hdfsd.namenode.image import saved_snapshots, sections
from hdfsd.namenode.image.inodes import InodePacker
from hdfsd.namenode.image.packing import StringNumbers
from hdfsd.namenode.image.save_snapshots import SnapshotSaver
from hdfsd.namenode.image.sections import NO_CODEC, ImageHeader, delimited
from hdfsd.namenode.image.string_table import string_records
from hdfsd.namenode.namespace.checks.cache_pools import sorted_names
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.namespace.state.tables.inode import FileRow
from hdfsd.namenode.namespace.state.tables.pending_recovery import machine_in_image
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import uint32, uint64
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.messages import fsimage as pb

if TYPE_CHECKING:
    from hdfsd.namenode.image.columns.save_inodes import ColumnSaver

_DEFAULT_CACHE_REPLICATION = 1
_DELETED_FILES_WRITER = "HDFS_NameNode"


def save(namespace: Namespace, header: ImageHeader, codec: str = NO_CODEC) -> Iterator[bytes]:
    """Yields the image in chunks, from the first byte to the last; the caller writes and digests
    them.

    `codec` is a compression class of sections.ZLIB_WINDOW.
    """
    parts = _sections(namespace, header)
    yield from sections.write(parts, header.layout_version, codec, namespace.sizes)


def _sections(namespace: Namespace, header: ImageHeader) -> Iterator[tuple[str, Iterator[bytes]]]:
    strings = StringNumbers()
    packer = InodePacker(namespace, strings)
    columns = None
    if namespace.inode_count >= namespace.sizes.columns_from:
        from hdfsd.namenode.image.columns.save_inodes import ColumnSaver

        columns = ColumnSaver(namespace, packer)
    snapshots = SnapshotSaver(namespace, packer, columns)
    yield sections.NS_INFO, _ns_info(namespace, header)
    yield sections.ERASURE_CODING, _erasure_coding(namespace)
    yield sections.INODE, _inodes(namespace, packer, columns)
    yield sections.INODE_DIR, snapshots.children()
    yield sections.FILES_UNDERCONSTRUCTION, _files_under_construction(namespace)
    yield sections.SNAPSHOT, snapshots.snapshots()
    if namespace.snapshots.count:
        yield sections.SNAPSHOT_DIFF, snapshots.diffs()
    yield sections.INODE_REFERENCE, snapshots.references()
    yield sections.SECRET_MANAGER, _secrets(namespace)
    yield sections.CACHE_MANAGER, _cache(namespace)
    yield sections.STRING_TABLE, string_records(strings)


def _ns_info(namespace: Namespace, header: ImageHeader) -> Iterator[bytes]:
    info = pb.NameSystemSection(
        namespaceId=header.namespace_id,
        genstampV1=namespace.gen_stamp_v1,
        genstampV1Limit=namespace.gen_stamp_v1_limit,
        genstampV2=namespace.gen_stamp,
        lastAllocatedBlockId=namespace.last_block_id,
        lastAllocatedStripedBlockId=uint64(namespace.last_striped_block_id),
        transactionId=header.txid,
    )
    if namespace.retained.rolling_upgrade_start_ms is not None:
        info.rollingUpgradeStartTime = namespace.retained.rolling_upgrade_start_ms
    yield delimited(info)


def _erasure_coding(namespace: Namespace) -> Iterator[bytes]:
    section = pb.ErasureCodingSection()
    for policy in namespace.retained.ec_policies.values():
        section.policies.add(state=policy.state).MergeFrom(policy.message())
    yield delimited(section)


# -- the tree --------------------------------------------------------------------------------


@restated_in("namenode.image.columns.save_inodes.ColumnSaver.inodes")
def _inodes(
    namespace: Namespace, packer: InodePacker, columns: ColumnSaver | None
) -> Iterator[bytes]:
    count = namespace.inode_count
    if namespace.detached:
        count = sum(1 for _ in saved_snapshots.all_rows(namespace))
    yield delimited(pb.INodeSection(lastInodeId=namespace.last_inode_id, numInodes=count))

    unfinished = namespace.snapshots.unfinished_blocks

    def encoded(row: int) -> bytes:
        record = inode_records.record_of(namespace, saved_snapshots.last_state(namespace, row))
        if record.name != namespace.names[row]:
            record = record._replace(name=namespace.names[row])
        if isinstance(record, FileRow) and namespace.snapshots.grown_blocks:
            record = record._replace(blocks=saved_snapshots.last_blocks(namespace, row))
        if isinstance(record, FileRow) and record.blocks and unfinished:
            if (waiting := unfinished.get(record.blocks[-1].block_id)) is not None:
                machine = machine_in_image("", waiting.recovery)
                record = record._replace(writer=(_DELETED_FILES_WRITER, machine))
        return delimited(packer.inode(record))

    if columns is None:
        yield from map(encoded, saved_snapshots.all_rows(namespace))
    else:
        yield from columns.inodes(encoded)


def _files_under_construction(namespace: Namespace) -> Iterator[bytes]:
    for inode_id, _ in namespace.leased_files():
        try:
            path = namespace.path_of(inode_id)
        except UnicodeDecodeError:
            # A name from an image need not be UTF-8. Any path will do, as loaders use only the id.
            path = f"{RESERVED_INODES}/{inode_id}"
        yield delimited(
            pb.FilesUnderConstructionSection.FileUnderConstructionEntry(
                inodeId=inode_id, fullPath=path
            )
        )


# -- sections around the tree ----------------------------------------------------------------


def _secrets(namespace: Namespace) -> Iterator[bytes]:
    retained = namespace.retained
    section = pb.SecretManagerSection
    yield delimited(
        section(
            currentId=uint32(retained.delegation_key_id),
            tokenSequenceNumber=uint32(retained.delegation_sequence_number),
            numKeys=len(retained.delegation_keys),
            numTokens=len(retained.delegation_tokens),
        )
    )
    for key in retained.delegation_keys.values():
        yield delimited(
            section.DelegationKey(
                id=uint32(key.key_id), expiryDate=uint64(key.expiry_date), key=key.key
            )
        )
    for token, expiry_date in retained.delegation_tokens.values():
        yield delimited(
            section.PersistToken(
                owner=token.owner,
                renewer=token.renewer,
                realUser=token.real_user,
                issueDate=uint64(token.issue_date),
                maxDate=uint64(token.max_date),
                sequenceNumber=uint32(token.sequence_number),
                masterKeyId=uint32(token.master_key_id),
                expiryDate=uint64(expiry_date),
            )
        )


def _cache(namespace: Namespace) -> Iterator[bytes]:
    retained = namespace.retained
    yield delimited(
        pb.CacheManagerSection(
            nextDirectiveId=retained.next_directive_id,
            numPools=len(retained.cache_pools),
            numDirectives=len(retained.cache_directives),
        )
    )
    for name in sorted_names(retained.cache_pools):
        yield delimited(_pool(retained.cache_pools[name]))
    for number in sorted(retained.cache_directives):
        yield delimited(_directive(retained.cache_directives[number]))


def _pool(pool: CachePool) -> client_namenode.CachePoolInfoProto:
    message = client_namenode.CachePoolInfoProto(
        poolName=pool.name,
        ownerName=pool.owner,
        groupName=pool.group,
        mode=pool.mode,
        limit=pool.limit,
        maxRelativeExpiry=pool.max_relative_expiry,
    )
    # Hadoop never saves this field, so hdfsd leaves it out when it has the default value.
    if pool.default_replication not in (None, _DEFAULT_CACHE_REPLICATION):
        message.defaultReplication = pool.default_replication
    return message


def _directive(directive: CacheDirective) -> client_namenode.CacheDirectiveInfoProto:
    message = client_namenode.CacheDirectiveInfoProto(
        id=directive.directive_id,
        path=directive.path,
        replication=directive.replication,
        pool=directive.pool,
    )
    if directive.expiration is not None:
        message.expiration.millis = directive.expiration
        message.expiration.isRelative = False
    return message
