"""Core. Lists the principals of a keytab file, and selects the entries of one.

MIT's library reports a damaged keytab, and one without the wanted principal, as a missing ticket.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator, Sequence
from contextlib import suppress

from hdfsd.protocol.security.kerberos.causes import Cause
from hdfsd.protocol.security.kerberos.names import PrincipalName

MAGIC = b"\x05\x02"
SHOWN_MAX = 5


def principals_in(content: bytes) -> list[PrincipalName]:
    """Returns each principal of a keytab once."""
    return list(dict.fromkeys(name for name, _ in _entries(content)))


def keytab_of(content: bytes, wanted: PrincipalName) -> bytes:
    """Returns a keytab with only the keys of one principal."""
    return MAGIC + b"".join(entry for name, entry in _entries(content) if name == wanted)


def _entries(content: bytes) -> Iterator[tuple[PrincipalName, bytes]]:
    """Yields each entry with its size in front. Like the library, this stops at a damaged one."""
    offset = len(MAGIC)
    with suppress(struct.error):
        while content.startswith(MAGIC) and (size := struct.unpack_from(">i", content, offset)[0]):
            start, offset = offset, offset + 4 + abs(size)
            # A negative size marks the place of a deleted entry.
            if size > 0 and offset <= len(content):
                yield _principal(content[start + 4 : offset]), content[start:offset]


def _principal(entry: bytes) -> PrincipalName:
    (count,), offset, parts = struct.unpack_from(">H", entry), 2, []
    for _ in range(1 + max(count, 1)):
        (length,) = struct.unpack_from(">H", entry, offset)
        parts.append(
            struct.unpack_from(f"{length}s", entry, offset + 2)[0].decode(errors="replace")
        )
        offset += 2 + length
    realm, service, *host = parts
    return PrincipalName(service, "/".join(host), realm)


def lack_in(
    listed: Sequence[PrincipalName], wanted: PrincipalName | None
) -> tuple[Cause, str] | None:
    """Returns why a keytab with these principals can't log in the wanted one, or any one, and the
    detail that shows it. Returns None if it can."""
    if not listed:
        return Cause.UNREADABLE_KEYTAB, "the file is empty or not a keytab"
    if wanted is None or wanted in listed:
        return None
    elsewhere = [one for one in listed if one._replace(host=wanted.host) == wanted]
    cause = Cause.OTHER_HOST if elsewhere and wanted.host else Cause.NOT_IN_KEYTAB
    return cause, f"the keytab has {', '.join(map(str, (elsewhere or listed)[:SHOWN_MAX]))}"
