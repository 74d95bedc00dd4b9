"""Data. How a process authenticates itself and its peers."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum, IntEnum

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import default_of, is_accepted, uses_kerberos
from hdfsd.base.config.protection.token_sources import TokenSources

RPC_PROTECTION_KEY = "hadoop.rpc.protection"
UNWRAPPED_KEY = "hdfsd.rpc.unwrapped-requests.allowed"
FALLBACK_KEY = "ipc.client.fallback-to-simple-auth-allowed"
RULES_KEY = "hadoop.security.auth_to_local"
KRB5_CONF_KEY = "hdfsd.kerberos.krb5.conf"


class Protection(IntEnum):
    """The levels of protection of a connection. The values are their bits in RFC 4752."""

    AUTHENTICATION = 1
    INTEGRITY = 2
    PRIVACY = 4

    def __str__(self) -> str:
        return self.name.lower()


class Role(Enum):
    """The kinds of daemons that have a principal, each with the keys of its login."""

    NAMENODE = "dfs.namenode.kerberos.principal", "dfs.namenode.keytab.file"
    DATANODE = "dfs.datanode.kerberos.principal", "dfs.datanode.keytab.file"
    JOURNALNODE = "dfs.journalnode.kerberos.principal", "dfs.journalnode.keytab.file"
    SECONDARY = "dfs.secondary.namenode.kerberos.principal", "dfs.secondary.namenode.keytab.file"

    def __init__(self, principal_key: str, keytab_key: str) -> None:
        self.principal_key = principal_key
        self.keytab_key = keytab_key


PATTERN_KEYS = {
    Role.NAMENODE: "dfs.namenode.kerberos.principal.pattern",
    Role.DATANODE: "dfs.datanode.kerberos.principal.pattern",
    Role.JOURNALNODE: "dfs.journalnode.kerberos.principal.pattern",
}


@dataclass(frozen=True, slots=True)
class Keytab:
    """A principal and the file that has its keys."""

    path: str
    principal: str
    """The principal as configured, which may contain `_HOST`."""
    host: str = ""
    """The host that `_HOST` stands for. An empty or wildcard host means this machine."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecuritySettings:
    """The settings of all RPC connections of a process. The defaults mean no security."""

    kerberos: bool = False
    rpc_protection: tuple[Protection, ...] = (Protection.AUTHENTICATION,)
    accepts_unwrapped: bool = False
    """Whether a server takes unprotected requests after integrity or privacy was agreed."""
    falls_back: bool = False
    """Whether a client with Kerberos also calls servers that have no security."""
    binds_wildcard: bool = False
    """Whether a daemon connects from any address, and not from that of its principal's host."""
    handshake_ms: int = default_of("hdfsd.security.handshake.timeout")
    name_rules: str = "RULE:[1:$1] RULE:[2:$1]"
    """The rules for user names. Without Kerberos, they keep the first component of any name."""
    keeps_realms: bool = False
    """Whether user names may keep their host and realm, as with the mechanism `MIT`."""
    principals: tuple[tuple[Role, str], ...] = ()
    """The configured principals of the daemons, including those of single NameNodes."""
    patterns: tuple[tuple[Role, str], ...] = ()
    """The globs that a client compares with a server's principal, in place of `principals`."""
    keytab: Keytab | None = None
    """The login of a daemon. A command finds its ticket or keytab in the environment."""
    ticket_cache: str | None = None
    krb5_conf: str | None = None
    tokens: TokenSources | None = None
    """The tokens of a client. It is None for a service, which calls only in its own name."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> SecuritySettings:
        """Returns the settings of a client. Raises ConfigError."""
        tokens = TokenSources.from_configuration(conf)
        if not uses_kerberos(conf):
            return cls(tokens=tokens)
        return cls(
            tokens=tokens,
            kerberos=True,
            rpc_protection=protection_levels(conf, RPC_PROTECTION_KEY) or cls().rpc_protection,
            accepts_unwrapped=conf.value(UNWRAPPED_KEY),
            falls_back=conf.value(FALLBACK_KEY),
            binds_wildcard=conf.value("ipc.client.bind.wildcard.addr"),
            handshake_ms=conf.value("hdfsd.security.handshake.timeout"),
            name_rules="DEFAULT",
            principals=tuple((role, text) for role in Role for text in _principals(conf, role)),
            patterns=tuple(
                (role, text) for role, key in PATTERN_KEYS.items() if (text := conf.get(key))
            ),
            ticket_cache=conf.value("hadoop.security.kerberos.ticket.cache.path"),
        ).with_name_rules(conf)

    @classmethod
    def of_service(
        cls, conf: Configuration, principal_key: str, keytab_key: str, host: str
    ) -> SecuritySettings:
        """Returns the settings of a service that logs in with these keys. Raises ConfigError."""
        settings = replace(cls.from_configuration(conf), tokens=None)
        if not settings.kerberos:
            return settings
        return replace(settings, keytab=keytab_of(conf, principal_key, keytab_key, host))

    def with_name_rules(self, conf: Configuration) -> SecuritySettings:
        """Returns the settings with the configured rules for user names, and with the krb5.conf
        whose default realm these rules use. Raises ConfigError."""
        key = "hadoop.security.auth_to_local.mechanism"
        mechanism = (conf.get(key) or "hadoop").lower()
        if mechanism not in ("hadoop", "mit"):
            raise conf.bad_value(key, "hadoop or MIT")
        return replace(
            self,
            name_rules=conf.get(RULES_KEY) or self.name_rules,
            keeps_realms=mechanism == "mit",
            krb5_conf=conf.value(KRB5_CONF_KEY),
        )

    def principals_of(self, role: Role) -> tuple[str, ...]:
        return tuple(text for other, text in self.principals if other is role)


def keytab_of(conf: Configuration, principal_key: str, keytab_key: str, host: str) -> Keytab:
    """Reads a principal and its keytab, which must both be set. Raises ConfigError."""
    principal = conf.require(
        principal_key, "with Kerberos, write a principal like name/_HOST@REALM"
    )
    conf.require(keytab_key, f"with Kerberos, write the keytab file of {principal}")
    return Keytab(str(conf.get_path(keytab_key)), principal, host)


def protection_levels(conf: Configuration, key: str) -> tuple[Protection, ...]:
    """Reads a list of levels in its order. The list is empty if the key is unset, or if the user
    has turned that protection off. Raises ConfigError."""
    if is_accepted(conf, key):
        return ()
    try:
        return tuple(dict.fromkeys(Protection[name.upper()] for name in conf.get_list(key)))
    except KeyError:
        raise conf.bad_value(key, "authentication, integrity or privacy, or several") from None


def _principals(conf: Configuration, role: Role) -> list[str]:
    prefix = f"{role.principal_key}."
    scoped = (key for key, _ in conf.set_keys() if key.startswith(prefix))
    keys = (role.principal_key, *(key for key in scoped if not key.endswith(".pattern")))
    return list(dict.fromkeys(filter(None, map(conf.get, keys))))
