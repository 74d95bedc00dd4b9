"""Adapter. The delegation tokens that a process holds, and the files that contain them."""

from __future__ import annotations

import logging
import os
from collections.abc import Mapping
from contextlib import suppress
from functools import lru_cache

from hdfsd.base.config.nameservices import NAMENODE_RPC_PORT
from hdfsd.base.config.protection.token_sources import FILES_KEY, TEXTS_KEY, TokenSources
from hdfsd.base.config.shared_names import FoundHost
from hdfsd.base.errors import ConfigError, InvalidToken
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token
from hdfsd.io.java_addresses import all_ips
from hdfsd.protocol.security.tokens.encoding import HDFS_KIND, from_url_string
from hdfsd.protocol.security.tokens.token_files import FILE_BYTES_MAX, parse_token_file

log = logging.getLogger(__name__)

FILES_VARIABLE, TEXTS_VARIABLE = "HADOOP_TOKEN_FILE_LOCATION", "HADOOP_TOKEN"


class HeldTokens:
    """The tokens from Java's properties, the configuration and the environment, of which the later
    ones win. A file is read again when it changes, so that a process can outlive its first
    token."""

    def __init__(self, sources: TokenSources, properties: Mapping[str, str]) -> None:
        self._sources = sources
        self._files = (*_items(properties.get(FILES_KEY)), *sources.files)
        self._texts = (*_items(properties.get(TEXTS_KEY)), *sources.texts)
        self._loaded_from: tuple[object, ...] = ((), ())
        self._versions: list[object] = []
        self._tokens: list[Token] = []

    def all(self) -> list[Token]:
        """Returns the tokens, the preferred ones first. Raises ConfigError for a bad source."""
        files = (*self._files, *_items(os.environ.get(FILES_VARIABLE)))
        texts = (*self._texts, *_items(os.environ.get(TEXTS_VARIABLE)))
        versions = [_version_of(path) for path in files]
        if (files, texts) != self._loaded_from:
            self._tokens = _load(files, texts)
        elif versions != self._versions:
            try:
                self._tokens = _load(files, texts)
            except ConfigError as error:  # The file may be half written.
                log.warning("%s The earlier tokens stay in use.", error)
        self._loaded_from, self._versions = (files, texts), versions
        return self._tokens

    def find(self, kind: str, *services: str) -> Token | None:
        """Returns a token of this kind for the first of the services that has one."""
        tokens = [token for token in self.all() if token.kind == kind]
        return next((one for name in services for one in tokens if one.service == name), None)

    def for_namenode(self, address: Address) -> Token | None:
        if not self.all():
            return None
        host = address.shared_name if isinstance(address, FoundHost) else address.host
        configured = Address(host, address.port)
        logical = [f"ha-hdfs:{ns}" for rpc, ns in self._sources.nameservices if rpc == configured]
        return self.find(HDFS_KIND, *logical) or self.find(HDFS_KIND, *token_services(address))

    def for_default_filesystem(self) -> Token | None:
        sources = self._sources
        if not self.all():
            return None
        authority = sources.default_authority
        addresses = [rpc for rpc, name in sources.nameservices if name == authority]
        if not addresses:
            with suppress(ValueError):
                addresses = [Address.parse(authority, NAMENODE_RPC_PORT)]
        return next(filter(None, map(self.for_namenode, addresses)), None)


def token_services(address: Address) -> list[str]:
    """Returns the services that a token for a server may name: first its IP addresses with the
    port, and last its name."""
    hosts = dict.fromkeys((*_ips_of(address.host), address.host.lower()))
    return [str(Address(host, address.port)) for host in hosts]


@lru_cache(256)
def _ips_of(host: str) -> list[str]:
    """Asks the resolver once for each host, because the callers may run in an event loop."""
    try:
        return all_ips(host)
    except OSError, UnicodeError:
        return []


def read_token_file(path: str) -> dict[str, Token]:
    """Returns the tokens by their aliases. Raises ConfigError."""
    try:
        with open(path, "rb") as file:
            return parse_token_file(file.read(FILE_BYTES_MAX + 1))
    except OSError as error:
        raise ConfigError(f"Exception reading {path}: {error.strerror}.") from None
    except InvalidToken as error:
        raise ConfigError(f"Exception reading {path}: {error.message}") from None


def write_token_file(path: str, content: bytes) -> None:
    """Replaces a file in one step with one that only its owner can read. Raises OSError."""
    if os.path.exists(path) and not os.path.isfile(path):
        with open(path, "wb") as pipe:
            pipe.write(content)
        return
    directory, name = os.path.split(os.path.realpath(path))
    temporary = os.path.join(directory, f".hdfsd-token-{os.urandom(8).hex()}")
    try:
        os.makedirs(directory, exist_ok=True)
        with open(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        # Java would compare the new file with the checksum that it has left for the old one.
        with suppress(OSError):
            os.unlink(os.path.join(directory, f".{name}.crc"))
        os.replace(temporary, os.path.join(directory, name))
    except OSError as error:
        with suppress(OSError):
            os.unlink(temporary)
        raise OSError(error.errno, error.strerror, path) from None


def _items(text: str | None) -> list[str]:
    return [item.strip() for item in (text or "").split(",") if item.strip()]


def _version_of(path: str) -> object:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_ino, status.st_mtime_ns, status.st_size


def _load(files: tuple[str, ...], texts: tuple[str, ...]) -> list[Token]:
    tokens: list[Token] = []
    for path in files:
        if os.path.exists(path):
            tokens += read_token_file(path).values()
        else:
            log.warning("Token file %s does not exist", path)
    try:
        tokens += map(from_url_string, texts)
    except InvalidToken as error:
        raise ConfigError(f"{TEXTS_VARIABLE} or {TEXTS_KEY}: {error.message}.") from None
    return tokens[::-1]
