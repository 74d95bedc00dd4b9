"""Adapter. Changes a credential store in a local file, in the format of `hadoop credential`."""

from __future__ import annotations

import fcntl
import os
import secrets
import stat
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.io.security.credentials import (
    NO_PASSWORD,
    explained,
    is_local,
    path_of,
    places_of,
    store_password,
)
from hdfsd.io.small_files import read_small
from hdfsd.protocol.security.keystores import jceks

ALIAS_MAX = 1000


class CredentialStore:
    """One store. A missing file is an empty store. The methods raise ConfigError or OSError."""

    def __init__(self, uri: str, conf: Configuration) -> None:
        if not is_local(uri):
            raise ConfigError(f"hdfsd can't open {uri}: write localjceks://file/PATH")
        self.uri = uri
        self._path = path_of(uri).resolve()
        self._password = store_password(*places_of(conf))

    @property
    def has_default_password(self) -> bool:
        return self._password == NO_PASSWORD

    def aliases(self) -> list[str]:
        return sorted(self._entries())

    def password(self, alias: str) -> str | None:
        with explained(self.uri), suppress(FileNotFoundError):
            return jceks.secret(read_small(self._path), self._password, alias)
        return None

    def create(self, alias: str, password: str) -> None:
        if not alias.isprintable() or len(alias) > ALIAS_MAX:
            raise ConfigError(f"an alias must be at most {ALIAS_MAX} printable characters")
        if not (self._password.isascii() and self._password.isprintable()):
            raise ConfigError("Java opens only stores whose own password is printable ASCII")
        if not password:
            raise ConfigError("the password is empty")
        try:
            key = jceks.serialized_key("AES", password.encode())
        except UnicodeEncodeError:
            raise ConfigError("the password is not UTF-8") from None
        salt, now_ms = secrets.token_bytes(jceks.SALT_BYTES), time.time_ns() // 1_000_000
        entry = jceks.sealed(key, self._password, salt, now_ms)
        self._path.parent.mkdir(parents=True, exist_ok=True)
        with self._changed() as entries:
            if entries.setdefault(alias.lower(), entry) is not entry:
                raise ConfigError(f"Credential {alias} already exists in {self.uri}")

    def delete(self, alias: str) -> None:
        with self._changed() as entries:
            if entries.pop(alias.lower(), None) is None:
                raise ConfigError(f"Credential {alias} does not exist in {self.uri}")

    def _entries(self) -> dict[str, jceks.Entry]:
        with explained(self.uri), suppress(FileNotFoundError):
            # Hadoop treats an empty file as a new store.
            if content := read_small(self._path):
                return jceks.entries(content, self._password)
        return {}

    @contextmanager
    def _changed(self) -> Iterator[dict[str, jceks.Entry]]:
        """Yields the entries, and stores them afterwards. The lock is on the directory, because the
        file is replaced."""
        directory = os.open(self._path.parent, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.flock(directory, fcntl.LOCK_EX)
            entries = self._entries()
            yield entries
            self._replace(jceks.content_of(entries, self._password))
        finally:
            os.close(directory)

    def _replace(self, content: bytes) -> None:
        """Replaces the file atomically. It keeps its owner and mode, so that the daemons can still
        read it after root has changed it. Only its owner can read a new file."""
        descriptor, temporary = tempfile.mkstemp(prefix=".credential-", dir=self._path.parent)
        try:
            with open(descriptor, "wb") as file:
                with suppress(FileNotFoundError):
                    former = self._path.stat()
                    os.chown(temporary, former.st_uid, former.st_gid)
                    os.chmod(temporary, stat.S_IMODE(former.st_mode))
                file.write(content)
                file.flush()
                os.fsync(descriptor)
            # Hadoop would refuse the new content because of the checksums that it has left.
            self._path.with_name(f".{self._path.name}.crc").unlink(missing_ok=True)
            os.replace(temporary, self._path)
        finally:
            Path(temporary).unlink(missing_ok=True)
        sync_directory(self._path.parent)
