"""Data. Where a client finds its delegation tokens, and the names by which it chooses one."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import default_of
from hdfsd.base.config.nameservices import logical_authority, namenodes
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.base.ids import Address

FILES_KEY, TEXTS_KEY = "hadoop.token.files", "hadoop.tokens"


@dataclass(frozen=True, slots=True, kw_only=True)
class TokenSources:
    files: tuple[str, ...] = ()
    texts: tuple[str, ...] = field(default=(), repr=False)
    """Tokens in the form that they have in URLs."""
    uses_ip: bool = default_of("hadoop.security.token.service.use_ip")
    """Whether the service of a new token has the server's IP address instead of its name."""
    nameservices: tuple[tuple[Address, str], ...] = ()
    """The RPC address of each configured NameNode, with its nameservice."""
    default_authority: str = ""
    """The authority of fs.defaultFS, if that is an `hdfs` URI."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> TokenSources:
        """Raises ConfigError. Faults of the addresses are left to the code that connects."""
        nameservices: list[tuple[Address, str]] = []
        for name in conf.get_list("dfs.nameservices"):
            with suppress(ConfigError, NotBuilt):
                nameservices += ((node.rpc, name) for node in namenodes(conf, name))
        default = uris.default_filesystem(conf.get("fs.defaultFS") or "local")
        authority = default.authority if default.scheme.lower() == "hdfs" else ""
        return cls(
            files=tuple(conf.get_list(FILES_KEY)),
            texts=tuple(conf.get_list(TEXTS_KEY)),
            uses_ip=conf.value("hadoop.security.token.service.use_ip"),
            nameservices=tuple(nameservices),
            default_authority=logical_authority(conf, authority),
        )
