"""Core. The XML of Hadoop's offline image viewer as a table: sections, their records, their fields.

`to_xml` writes by this table and `from_xml` reads by it. Tags, order and line breaks are those of
Hadoop's PBImageXmlWriter.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from hdfsd.journal.editlog.xml_records import XmlElement
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import StringNumbers, StringTable
from hdfsd.namenode.image.viewer.xml_elements import (
    DATE,
    HEX,
    INT32,
    INT64,
    NAME,
    TEXT,
    UINT32,
    UINT64,
    AclEntries,
    Fields,
    Flag,
    Group,
    Groups,
    Kind,
    Leaf,
    Leaves,
    Permission,
    Variant,
    Wrapped,
    XAttrs,
    enum,
)
from hdfsd.namenode.image.viewer.xml_erasure_coding import EC_POLICIES
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs
from hdfsd.protocol.wire.messages import fsimage as pb

STRIPED_REPLICATION = "1"
"""The replication that Hadoop shows for files with an erasure-coding policy."""


class _Replication(Leaf):
    def text(self, message: Any, strings: StringTable) -> str:
        if message.HasField("erasureCodingPolicyID"):
            return f"<{self.tag}>{STRIPED_REPLICATION}</{self.tag}>"
        return super().text(message, strings)


class _Unwritten(Leaf):
    """An element that is read from a document but never written, as in Hadoop."""

    def text(self, message: Any, strings: StringTable) -> str:
        return ""


def _optional(tag: str, field: str, kind: Kind) -> Leaf:
    return Leaf(tag, field, kind, only_with=field)


# -- inodes ----------------------------------------------------------------------------------

BLOCKS = Wrapped(
    "blocks",
    Groups(
        "block",
        "blocks",
        Fields(
            Leaf("id", "blockId", UINT64, needed=True),
            Leaf("genstamp", "genStamp", UINT64, needed=True),
            Leaf("numBytes", "numBytes", UINT64, needed=True),
        ),
    ),
)
_MTIME = Leaf("mtime", "modificationTime", UINT64)
_ATIME = Leaf("atime", "accessTime", UINT64)
_OWNER = (Permission(), XAttrs(), Wrapped("acls", AclEntries(), end=""))
FILE = Fields(
    _Replication("replication", "replication", UINT32),
    _MTIME,
    _ATIME,
    Leaf("preferredBlockSize", "preferredBlockSize", UINT64),
    *_OWNER,
    BLOCKS,
    _optional("storagePolicyId", "storagePolicyID", UINT32),
    Leaf("blockType", "blockType", enum(hdfs.BlockTypeProto), only_with="erasureCodingPolicyID"),
    _optional("erasureCodingPolicyId", "erasureCodingPolicyID", UINT32),
    Group(
        "file-under-construction",
        "fileUC",
        Fields(
            Leaf("clientName", "clientName", TEXT, needed=True),
            Leaf("clientMachine", "clientMachine", TEXT, needed=True),
        ),
    ),
)
_TYPE_QUOTAS = Groups(
    "typeQuota",
    "quotas",
    Fields(
        Leaf("type", "storageType", enum(hdfs.StorageTypeProto), needed=True),
        Leaf("quota", "quota", UINT64, needed=True),
    ),
    end="",
)


class _TypeQuotas:
    """The storage type quotas. They have their own message in the image, but no enclosing element
    in the XML."""

    tag = _TYPE_QUOTAS.tag

    def text(self, message: Any, strings: StringTable) -> str:
        return _TYPE_QUOTAS.text(message.typeQuotas, strings)

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        if node.all(self.tag):
            _TYPE_QUOTAS.read(node, message.typeQuotas, strings)


DIRECTORY = Fields(
    _MTIME,
    *_OWNER,
    Leaf("nsquota", "nsQuota", UINT64, only_with="dsQuota"),
    Leaf("dsquota", "dsQuota", UINT64, only_with="nsQuota"),
    _TypeQuotas(),
)
SYMLINK = Fields(Permission(), Leaf("target", "target", NAME), _MTIME, _ATIME)
INODE = Fields(
    Leaf("id", "id", UINT64, needed=True),
    Leaf("type", "type", enum(pb.INodeSection.INode.Type), needed=True),
    Leaf("name", "name", NAME),
    variants=(
        Variant("FILE", "file", FILE),
        Variant("DIRECTORY", "directory", DIRECTORY),
        Variant("SYMLINK", "symlink", SYMLINK),
    ),
)

# -- sections --------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Record:
    """Records of one kind within a section."""

    kind: type[Message]
    fields: Fields
    tag: str
    end: str = "\n"
    counted_by: str | None = None
    """The field of the head message that holds the number of these records."""


_NOTHING = Fields()


@dataclass(frozen=True, slots=True)
class Section:
    name: str
    """The name of the section in the image."""
    begin: str = ""
    end: str = "\n"
    head: type[Message] | None = None
    """The first record, whose fields stand directly in the section."""
    head_fields: Fields = _NOTHING
    records: tuple[Record, ...] = ()


_TOKEN = Fields(
    _optional("version", "version", UINT32),
    _optional("owner", "owner", TEXT),
    _optional("renewer", "renewer", TEXT),
    _optional("realUser", "realUser", TEXT),
    _optional("issueDate", "issueDate", DATE),
    _optional("maxDate", "maxDate", DATE),
    _optional("sequenceNumber", "sequenceNumber", UINT32),
    _optional("masterKeyId", "masterKeyId", UINT32),
    _optional("expiryDate", "expiryDate", DATE),
)
_EXPIRATION = Fields(Leaf("millis", "millis", INT64, needed=True), Flag("relative", "isRelative"))
_POOL = Fields(
    Leaf("poolName", "poolName", TEXT, needed=True),
    Leaf("ownerName", "ownerName", TEXT, needed=True),
    Leaf("groupName", "groupName", TEXT, needed=True),
    Leaf("mode", "mode", INT32, needed=True),
    Leaf("limit", "limit", INT64, needed=True),
    Leaf("maxRelativeExpiry", "maxRelativeExpiry", INT64, needed=True),
)
_DIRECTIVE = Fields(
    Leaf("id", "id", INT64, needed=True),
    Leaf("path", "path", TEXT, needed=True),
    Leaf("replication", "replication", UINT32, needed=True),
    Leaf("pool", "pool", TEXT, needed=True),
    Group("expiration", "expiration", _EXPIRATION, always=True),
)


class _Reference(Fields):
    """An inode reference. The fields that it has determine its kind: a reference within a snapshot
    has a name, and a reference in the tree has a `dstSnapshotId`. The XML always shows both
    fields."""

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        super().read(node, message, strings)
        if not message.name:
            message.ClearField("name")
        elif not message.dstSnapshotId:
            message.ClearField("dstSnapshotId")


SECTIONS: Mapping[str, Section] = {
    "NameSection": Section(
        sections.NS_INFO,
        head=pb.NameSystemSection,
        head_fields=Fields(
            Leaf("namespaceId", "namespaceId", UINT32, needed=True),
            Leaf("genstampV1", "genstampV1", UINT64),
            Leaf("genstampV2", "genstampV2", UINT64),
            Leaf("genstampV1Limit", "genstampV1Limit", UINT64),
            Leaf("lastAllocatedBlockId", "lastAllocatedBlockId", UINT64),
            Leaf("txid", "transactionId", UINT64),
            _optional("rollingUpgradeStartTime", "rollingUpgradeStartTime", UINT64),
            _Unwritten("lastAllocatedStripedBlockId", "lastAllocatedStripedBlockId", UINT64),
        ),
    ),
    "ErasureCodingSection": Section(
        sections.ERASURE_CODING,
        begin="\n",
        end="\n\n",
        head=pb.ErasureCodingSection,
        head_fields=Fields(EC_POLICIES),
    ),
    "INodeSection": Section(
        sections.INODE,
        head=pb.INodeSection,
        head_fields=Fields(
            Leaf("lastInodeId", "lastInodeId", UINT64),
            Leaf("numInodes", "numInodes", UINT64, needed=True),
        ),
        records=(Record(pb.INodeSection.INode, INODE, "inode", counted_by="numInodes"),),
    ),
    "INodeReferenceSection": Section(
        sections.INODE_REFERENCE,
        end="",
        records=(
            Record(
                pb.INodeReferenceSection.INodeReference,
                _Reference(
                    Leaf("referredId", "referredId", UINT64),
                    Leaf("name", "name", NAME),
                    Leaf("dstSnapshotId", "dstSnapshotId", UINT32),
                    Leaf("lastSnapshotId", "lastSnapshotId", UINT32),
                ),
                "ref",
            ),
        ),
    ),
    "SnapshotSection": Section(
        sections.SNAPSHOT,
        head=pb.SnapshotSection,
        head_fields=Fields(
            Leaf("snapshotCounter", "snapshotCounter", UINT32, needed=True),
            Leaf("numSnapshots", "numSnapshots", UINT32, needed=True),
            Wrapped("snapshottableDir", Leaves("dir", "snapshottableDir", UINT64)),
        ),
        records=(
            Record(
                pb.SnapshotSection.Snapshot,
                Fields(
                    Leaf("id", "snapshotId", UINT32, needed=True),
                    Group("root", "root", INODE, end=""),
                ),
                "snapshot",
                end="",
                counted_by="numSnapshots",
            ),
        ),
    ),
    "INodeDirectorySection": Section(
        sections.INODE_DIR,
        records=(
            Record(
                pb.INodeDirectorySection.DirEntry,
                Fields(
                    Leaf("parent", "parent", UINT64),
                    Leaves("child", "children", UINT64),
                    Leaves("refChild", "refChildren", UINT32),
                ),
                "directory",
            ),
        ),
    ),
    "FileUnderConstructionSection": Section(
        sections.FILES_UNDERCONSTRUCTION,
        records=(
            Record(
                pb.FilesUnderConstructionSection.FileUnderConstructionEntry,
                Fields(Leaf("id", "inodeId", UINT64), Leaf("path", "fullPath", TEXT)),
                "inode",
            ),
        ),
    ),
    "SnapshotDiffSection": Section(sections.SNAPSHOT_DIFF),
    "SecretManagerSection": Section(
        sections.SECRET_MANAGER,
        end="",
        head=pb.SecretManagerSection,
        head_fields=Fields(
            Leaf("currentId", "currentId", UINT32, needed=True),
            Leaf("tokenSequenceNumber", "tokenSequenceNumber", UINT32, needed=True),
            Leaf("numDelegationKeys", "numKeys", UINT32, needed=True),
            Leaf("numTokens", "numTokens", UINT32, needed=True),
        ),
        records=(
            Record(
                pb.SecretManagerSection.DelegationKey,
                Fields(
                    Leaf("id", "id", UINT32, needed=True),
                    Leaf("key", "key", HEX, needed=True),
                    _optional("expiry", "expiryDate", DATE),
                ),
                "delegationKey",
                end="",
                counted_by="numKeys",
            ),
            Record(
                pb.SecretManagerSection.PersistToken, _TOKEN, "token", "", counted_by="numTokens"
            ),
        ),
    ),
    "CacheManagerSection": Section(
        sections.CACHE_MANAGER,
        head=pb.CacheManagerSection,
        head_fields=Fields(
            Leaf("nextDirectiveId", "nextDirectiveId", UINT64, needed=True),
            Leaf("numDirectives", "numDirectives", UINT32, needed=True),
            Leaf("numPools", "numPools", UINT32, needed=True),
        ),
        records=(
            Record(client_namenode.CachePoolInfoProto, _POOL, "pool", counted_by="numPools"),
            Record(
                client_namenode.CacheDirectiveInfoProto,
                _DIRECTIVE,
                "directive",
                counted_by="numDirectives",
            ),
        ),
    ),
}
"""The sections by tag, in the order of the document. The records of SnapshotDiffSection are in
`xml_diffs`."""
