"""Data. How an ordinary inode is encoded in an image: tags of its fields, in their order.

An ordinary inode is a closed file, or a directory without quotas.
"""

from __future__ import annotations

from typing import Final

TYPE: Final = 0x08
ID: Final = 0x10
NAME: Final = 0x1A
FILE: Final = 0x22
DIRECTORY: Final = 0x2A

FILE_REPLICATION: Final = 0x08
FILE_MTIME: Final = 0x10
FILE_ATIME: Final = 0x18
FILE_BLOCK_SIZE: Final = 0x20
FILE_PERMISSION: Final = 0x29
FILE_BLOCK: Final = 0x32
FILE_ACL: Final = 0x42
FILE_XATTRS: Final = 0x4A
FILE_POLICY: Final = 0x50
FILE_BLOCK_TYPE: Final = 0x58
FILE_EC_POLICY: Final = 0x60

BLOCK_ID: Final = 0x08
BLOCK_STAMP: Final = 0x10
BLOCK_LENGTH: Final = 0x18

_MINUS_ONE: Final = b"\xff" * 9 + b"\x01"
DIRECTORY_MTIME: Final = 0x08
DIRECTORY_NAME_QUOTA: Final = 0x10
DIRECTORY_SPACE_QUOTA: Final = 0x18
DIRECTORY_NO_QUOTAS: Final = b"\x10" + _MINUS_ONE + b"\x18" + _MINUS_ONE
DIRECTORY_PERMISSION: Final = 0x21
DIRECTORY_ACL: Final = 0x2A
DIRECTORY_XATTRS: Final = 0x32

XATTR: Final = 0x0A
XATTR_NAME: Final = 0x0D
XATTR_VALUE: Final = 0x12

ENTRY_PARENT: Final = 0x08
ENTRY_CHILDREN: Final = 0x12
ENTRY_REFERENCES: Final = 0x1A

DIFFS_OF_FILE: Final = b"\x08\x01"
DIFFS_COUNT: Final = 0x18
