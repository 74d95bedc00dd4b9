"""Core. The table of contents of a backup, and its form in JSON."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import NamespaceInfo, StorageInfo, TxId
from hdfsd.journal.editlog import files

SITE, KMS_SITE, KEYS = "site", "kms-site", "keys"
"""The folders of a backup for site files, for those of the KMS, and for the key store."""


@dataclass(frozen=True, slots=True)
class SavedNamespace:
    """One nameservice: an image, and the edits after it without a gap."""

    nameservice: str
    info: NamespaceInfo
    image_txid: TxId
    segments: tuple[tuple[TxId, TxId], ...]
    """The first and the last txid of each file of edits."""
    taken_ms: int
    """A time before which the backup has every acknowledged change."""
    journal_id: str = ""
    """The id of the journal on the JournalNodes; empty for other kinds of journals."""
    appends_end: int = 0
    """Below this generation stamp, blocks have only grown since the backup. It is 0 if the
    NameNodes have not promised that."""

    @property
    def label(self) -> str:
        return self.nameservice or "default"

    @property
    def last_txid(self) -> TxId:
        return self.segments[-1][1] if self.segments else self.image_txid

    @property
    def image_file(self) -> str:
        return f"namespaces/{self.label}/{files.image_name(self.image_txid)}"

    def segment_file(self, first_txid: TxId, last_txid: TxId) -> str:
        return f"namespaces/{self.label}/{files.finalized_name(first_txid, last_txid)}"


@dataclass(frozen=True, slots=True)
class Manifest:
    namespaces: tuple[SavedNamespace, ...]
    digests: dict[str, str]
    """The SHA-256 digest of each file before encryption, by its path in the backup."""
    key_store: str = ""
    """The path of the key store in the backup; empty if there is none."""
    notes: tuple[str, ...] = ()
    """`create` records these warnings, such as a site file that it left out. `verify` repeats
    them."""

    def files_in(self, folder: str) -> list[str]:
        return sorted(name for name in self.digests if name.startswith(f"{folder}/"))

    def encode(self) -> bytes:
        return json.dumps(asdict(self), indent=1).encode() + b"\n"

    @classmethod
    def decode(cls, data: bytes, where: str) -> Manifest:
        """Reads the result of `encode`. Raises CorruptData, also for a name that would lead a
        restore out of its directory."""
        try:
            found = json.loads(data)
            namespaces = tuple(
                SavedNamespace(
                    str(one["nameservice"]),
                    NamespaceInfo(
                        StorageInfo(**one["info"]["storage"]), one["info"]["block_pool_id"]
                    ),
                    TxId(int(one["image_txid"])),
                    tuple((TxId(int(a)), TxId(int(b))) for a, b in one["segments"]),
                    int(one["taken_ms"]),
                    str(one["journal_id"]),
                    int(one.get("appends_end", 0)),
                )
                for one in found["namespaces"]
            )
            digests = dict(found["digests"].items())
            manifest = cls(namespaces, digests, str(found["key_store"]), tuple(found["notes"]))
        except (AttributeError, KeyError, TypeError, ValueError, RecursionError) as error:
            raise CorruptData(where, None, f"not a manifest: {error!r}") from None
        names = [name for one in namespaces for name in (one.label, one.journal_id) if name]
        for name in (*names, *digests):
            if "\0" in name or not {"", ".", ".."}.isdisjoint(name.split("/")):
                raise CorruptData(where, None, f"invalid name {name!r}")
        return manifest
