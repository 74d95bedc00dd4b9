"""Core. Bit layouts and string ids in inode records of an image (SerialNumberManager).

The id of a string is (kind << (32 - mask bits)) | serial; permissions, ACL entries and names of
extended attributes contain only the serial.

The bits have these meanings:

- A permission (fixed64) has the mode in 0-15, the group in 16-39, and the user in 40-63.
- A string id with 3 mask bits has the serial, from 1, in 0-28, and the kind in 29-31: 0 global, 1
  user, 2 group, 3 extended attribute.
- An ACL entry (fixed32) has the permission in 0-2, the type (user, group, mask, other) in 3-4, the
  scope (access, default) in 5, and the name in 6-29.
- The name of an extended attribute (fixed32) has the third bit of the namespace in 5, the name in
  6-29, and the low bits of the namespace in 30-31.

With an access ACL, the group bits of the mode hold the mask, and the entries for owner, mask and
others are not stored.

A quota of -1 (not set) is stored as 2**64 - 1. The root has the inode id 16385 and an empty name.
"""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.errors import InvariantBroken
from hdfsd.journal.editlog.ops import ACL_GROUP, ACL_USER, AclEntry, XAttr
from hdfsd.protocol.wire.messages import fsimage as pb

MASK_BITS = 3
KIND_GLOBAL, KIND_USER, KIND_GROUP, KIND_XATTR = 0, 1, 2, 3
_SERIAL_MAX = (1 << 24) - 1
_ID_MAX = (1 << 32) - 1


class StringTable:
    """Strings by kind and serial, as read from an image. Unknown serials raise KeyError."""

    __slots__ = ("_acls", "_shift", "_strings")

    def __init__(self, mask_bits: int) -> None:
        """Creates an empty table. With `mask_bits` 0 (layouts above -65), all kinds share one range
        of ids."""
        if not 0 <= mask_bits <= 8:
            raise ValueError(f"the string table has {mask_bits} mask bits, not 0 to 8")
        self._shift = 32 - mask_bits
        self._strings: dict[int, str] = {}
        self._acls: dict[tuple[int, ...], tuple[AclEntry, ...]] = {}

    def add(self, string_id: int, text: str) -> None:
        if string_id in self._strings:
            raise ValueError(f"duplicate string id {string_id:#x}")
        self._strings[string_id] = text

    def get(self, kind: int, serial: int) -> str:
        return self._strings[serial if self._shift == 32 else kind << self._shift | serial]

    def get_optional(self, kind: int, serial: int) -> str | None:
        """Returns a string or None. Serial 0 means that there is no string, except in images from
        Hadoop's ReverseXML, which counts from 0."""
        if serial:
            return self.get(kind, serial)
        return self._strings.get(kind << self._shift & _ID_MAX)

    def permission(self, packed: int) -> tuple[str, str, int]:
        """Returns (user, group, mode) from an inode's packed permission."""
        user, group = packed >> 40, packed >> 16 & _SERIAL_MAX
        return (
            self.get_optional(KIND_USER, user) or "",
            self.get_optional(KIND_GROUP, group) or "",
            packed & 0xFFFF,
        )

    def acl(self, feature: pb.INodeSection.AclFeatureProto) -> tuple[AclEntry, ...]:
        """Returns the stored entries of an inode. Equal ACLs are one object."""
        packed = tuple(feature.entries)
        if (entries := self._acls.get(packed)) is None:
            entries = self._acls[packed] = tuple(map(self._acl_entry, packed))
        return entries

    def _acl_entry(self, packed: int) -> AclEntry:
        entry_type = packed >> 3 & 3
        kind = KIND_GROUP if entry_type == ACL_GROUP else KIND_USER
        name = self.get_optional(kind, packed >> 6 & _SERIAL_MAX)
        return AclEntry(entry_type, packed >> 5 & 1, packed & 7, name)

    def xattrs(self, feature: pb.INodeSection.XAttrFeatureProto) -> tuple[XAttr, ...]:
        return tuple(
            XAttr(
                (x.name >> 5 & 1) << 2 | x.name >> 30 & 3,
                self.get(KIND_XATTR, x.name >> 6 & _SERIAL_MAX),
                x.value if x.HasField("value") else None,
            )
            for x in feature.xAttrs
        )


class StringNumbers:
    """Assigns serials to strings while an image is written; serials begin at 1 in each kind."""

    __slots__ = ("_serials",)

    def __init__(self) -> None:
        self._serials: dict[int, dict[str, int]] = {
            KIND_USER: {},
            KIND_GROUP: {},
            KIND_XATTR: {},
        }

    def serial(self, kind: int, text: str) -> int:
        serials = self._serials[kind]
        number = serials.get(text)
        if number is None:
            number = serials[text] = len(serials) + 1
            if number > _SERIAL_MAX:
                raise InvariantBroken(f"an image holds at most {_SERIAL_MAX} different names")
        return number

    def permission(self, user: str, group: str, mode: int) -> int:
        """Returns the packed permission of an inode."""
        return self.serial(KIND_USER, user) << 40 | self.serial(KIND_GROUP, group) << 16 | mode

    def acl(self, entries: tuple[AclEntry, ...]) -> pb.INodeSection.AclFeatureProto:
        return pb.INodeSection.AclFeatureProto(entries=[self._acl_entry(e) for e in entries])

    def _acl_entry(self, entry: AclEntry) -> int:
        serial = 0
        if entry.name is not None and entry.type in (ACL_USER, ACL_GROUP):
            kind = KIND_GROUP if entry.type == ACL_GROUP else KIND_USER
            serial = self.serial(kind, entry.name)
        return serial << 6 | entry.scope << 5 | entry.type << 3 | entry.permission

    def xattrs(self, xattrs: tuple[XAttr, ...]) -> pb.INodeSection.XAttrFeatureProto:
        feature = pb.INodeSection.XAttrFeatureProto()
        for x in xattrs:
            name = (
                (x.namespace & 3) << 30
                | self.serial(KIND_XATTR, x.name) << 6
                | (x.namespace >> 2) << 5
            )
            feature.xAttrs.add(name=name, value=x.value)
        return feature

    def entries(self) -> Iterator[tuple[int, str]]:
        """Yields (string id, string) for the string table."""
        for kind, serials in self._serials.items():
            for text, serial in serials.items():
                yield kind << (32 - MASK_BITS) | serial, text

    def __len__(self) -> int:
        return sum(map(len, self._serials.values()))
