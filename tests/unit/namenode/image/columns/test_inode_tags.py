"""The tags are those of the messages."""

from __future__ import annotations

from hdfsd.namenode.image.columns import inode_tags as tags
from hdfsd.protocol.wire.messages import fsimage as pb
from hdfsd.protocol.wire.messages import hdfs

INODE = pb.INodeSection.INode


def test_tags_of_all_fields() -> None:
    for message, names in {
        INODE: {"id": tags.ID, "name": tags.NAME, "file": tags.FILE, "directory": tags.DIRECTORY},
        pb.INodeSection.INodeFile: {
            "replication": tags.FILE_REPLICATION,
            "modificationTime": tags.FILE_MTIME,
            "accessTime": tags.FILE_ATIME,
            "preferredBlockSize": tags.FILE_BLOCK_SIZE,
            "permission": tags.FILE_PERMISSION,
            "blocks": tags.FILE_BLOCK,
            "acl": tags.FILE_ACL,
            "storagePolicyID": tags.FILE_POLICY,
            "blockType": tags.FILE_BLOCK_TYPE,
            "xAttrs": tags.FILE_XATTRS,
            "erasureCodingPolicyID": tags.FILE_EC_POLICY,
        },
        pb.INodeSection.INodeDirectory: {
            "modificationTime": tags.DIRECTORY_MTIME,
            "permission": tags.DIRECTORY_PERMISSION,
            "acl": tags.DIRECTORY_ACL,
            "nsQuota": tags.DIRECTORY_NAME_QUOTA,
            "dsQuota": tags.DIRECTORY_SPACE_QUOTA,
        },
        hdfs.BlockProto: {
            "blockId": tags.BLOCK_ID,
            "genStamp": tags.BLOCK_STAMP,
            "numBytes": tags.BLOCK_LENGTH,
        },
    }.items():
        fields = message.DESCRIPTOR.fields_by_name
        assert {name: tag >> 3 for name, tag in names.items()} == {
            name: fields[name].number for name in names
        }


def test_constants() -> None:
    unlimited = pb.INodeSection.INodeDirectory(nsQuota=2**64 - 1, dsQuota=2**64 - 1)
    assert unlimited.SerializePartialToString() == tags.DIRECTORY_NO_QUOTAS
