"""Core. Recognises the files of a configuration directory that must not be saved in clear."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import has_credentials, is_secret
from hdfsd.base.errors import ConfigError

_STORES = (".jceks", ".jks", ".p12", ".pfx", ".key", ".keystore")
_SECRET = re.compile(r"(password|secret|\.auth)\s*(</name>|=)|PRIVATE KEY-----", re.IGNORECASE)
_NAMES_SECRET = re.compile(
    r"passw|secret|credential|private-key|token\.files|keystore(\.location)?$", re.IGNORECASE
)
"""Matches the keys whose value is the path of a secret file, and the names of such files."""
_BINARY_STARTS = (b"\xfe\xed\xfe\xed", b"\xce\xce\xce\xce", b"HDTS")
"""The first bytes of Java's two kinds of key stores, and of Hadoop's token files."""


def holds_secret(name: str, content: bytes) -> bool:
    """Returns whether a site file is recognisably a store of keys, or sets a password."""
    # Without its zero bytes, ASCII text is the same in every encoding of Unicode.
    text = content.replace(b"\0", b"").decode("utf-8-sig", "ignore")
    if name.lower().endswith(_STORES) or _SECRET.search(text):
        return True
    # `is_secret` also covers ZooKeeper's ACLs, which hold only the hashes of passwords.
    return any(
        has_credentials(value) or (is_secret(key) and not key.endswith(".acl"))
        for key, value in _settings(name, content)
    )


def named_secrets(conf: Configuration, files: Mapping[str, bytes]) -> set[str]:
    """Returns the last parts of the paths at which `conf` or any of the files expects a secret."""
    views = [conf, *(conf.with_overrides(dict(_settings(*file))) for file in files.items())]
    return {
        posixpath.basename(path.strip().lstrip("@"))
        for view in views
        for key, _ in view.set_keys()
        if _NAMES_SECRET.search(key) or is_secret(key)
        for path in _expanded(view, key).split(",")
    }


def looks_secret(name: str, content: bytes) -> bool:
    """Returns whether a file's own name or its first bytes show that it is a secret."""
    return _NAMES_SECRET.search(name) is not None or content.startswith(_BINARY_STARTS)


def _expanded(conf: Configuration, key: str) -> str:
    """Returns a value with its variables replaced, or as it is written if they are circular."""
    with suppress(ConfigError):
        return conf.get(key) or ""
    return conf.get_raw(key) or ""


def _settings(name: str, content: bytes) -> Iterator[tuple[str, str]]:
    """Yields the keys and values of a site file, and nothing for any other file."""
    with suppress(ConfigError):
        conf = Configuration.parse([(name, content)], find=lambda *_: ("", b"<configuration/>"))
        yield from ((key, one.value) for key, one in conf.set_keys())
