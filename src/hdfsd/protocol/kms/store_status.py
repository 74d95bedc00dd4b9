"""Data. A KMS reports the state of its key store, so that `hdfsd doctor` can compare servers."""

from __future__ import annotations

from dataclasses import dataclass

BEAN = "hdfsd:service=KMS,name=KeyStore"


@dataclass(frozen=True, slots=True)
class StoreStatus:
    path: str
    failure: str = ""
    """Why the store can't be read. The other fields have no meaning then."""
    versions: int = 0
    digest: str = ""
    """The SHA-256 of the file, whose keys are encrypted."""
    free_bytes: int = -1
    """The space in the store's directory, or -1 if the KMS can't write there."""

    def bean(self) -> dict[str, object]:
        return {
            "name": BEAN,
            "Path": self.path,
            "Failure": self.failure,
            "Versions": self.versions,
            "Digest": self.digest,
            "FreeBytes": self.free_bytes,
        }
