"""Adapter. The directory of a backup, whose files only their owner can read."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from hdfsd.base.errors import CorruptData, HdfsdError, NotBuilt
from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.tools.backup.manifest import Manifest
from hdfsd.tools.backup.sealing import NONCE_BYTES, SALT_BYTES, Seal

HEADER, MANIFEST, FORMAT = "hdfsd-backup.json", "manifest.json", 1


def write_private(path: Path, pieces: Iterable[bytes]) -> None:
    """Writes a new file with mode 600, and syncs it."""
    for parent in reversed(path.parents):
        if not parent.exists():
            parent.mkdir(0o700)
    with open(path, "xb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        file.writelines(pieces)
        file.flush()
        os.fsync(file.fileno())


@contextmanager
def new_directory(path: Path) -> Iterator[Path]:
    """Yields a temporary directory that becomes `path` once it is complete and durable. The rename
    fails if `path` has any content."""
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = Path(tempfile.mkdtemp(prefix=f"{path.name}.partial-", dir=path.parent))
    try:
        yield partial
        for directory, _, _ in os.walk(partial):
            sync_directory(directory)
        partial.rename(path)
        sync_directory(path.parent)
    finally:
        shutil.rmtree(partial, ignore_errors=True)


class BackupWriter:
    def __init__(self, path: Path, passphrase: bytes | None) -> None:
        self._path = path
        salt = os.urandom(SALT_BYTES)
        self._seal = None if passphrase is None else Seal.of(passphrase, salt)
        self.digests: dict[str, str] = {}
        header = {"format": FORMAT, "salt": None if passphrase is None else salt.hex()}
        write_private(path / HEADER, [json.dumps(header).encode(), b"\n"])

    def add(self, name: str, data: bytes) -> None:
        self._write(name, data)
        self.digests[name] = hashlib.sha256(data).hexdigest()

    def finish(self, manifest: Manifest) -> None:
        self._write(MANIFEST, manifest.encode())

    def _write(self, name: str, data: bytes) -> None:
        seal = self._seal
        pieces = [data] if seal is None else seal.sealed(name, data, os.urandom(NONCE_BYTES))
        write_private(self._path / name, pieces)


class Backup:
    """A backup that is open for reading."""

    def __init__(self, path: Path, passphrase: bytes | None) -> None:
        """Reads the manifest. Raises HdfsdError or OSError."""
        self._path = path
        salt = self._salt()
        if salt is not None and passphrase is None:
            raise HdfsdError(f"{path} is encrypted: name its passphrase with --passphrase-file")
        if salt is None and passphrase is not None:
            # Whoever can replace a backup must not be able to pass off a plain one as authentic.
            raise HdfsdError(f"{path} is not encrypted: if you expect that, omit the passphrase")
        self._seal = None if salt is None or passphrase is None else Seal.of(passphrase, salt)
        self.is_encrypted = salt is not None
        self.manifest = Manifest.decode(self._opened(MANIFEST), str(path / MANIFEST))

    def read(self, name: str) -> bytes:
        """Returns the content of a file. Raises CorruptData or OSError."""
        data = self._opened(name)
        if hashlib.sha256(data).hexdigest() != self.manifest.digests.get(name):
            raise CorruptData(str(self._path / name), None, "its digest is not the manifest's")
        return data

    def _opened(self, name: str) -> bytes:
        data = (self._path / name).read_bytes()
        return data if self._seal is None else self._seal.opened(name, data)

    def _salt(self) -> bytes | None:
        try:
            header = json.loads((self._path / HEADER).read_bytes())
            if header["format"] != FORMAT:
                raise NotBuilt(f"{self._path} has the format {header['format']} of a newer hdfsd")
            return None if header["salt"] is None else bytes.fromhex(header["salt"])
        except FileNotFoundError:
            raise HdfsdError(f"{self._path} is not a backup: it has no {HEADER}") from None
        except (KeyError, TypeError, ValueError, RecursionError) as error:
            raise CorruptData(str(self._path / HEADER), None, repr(error)) from None
