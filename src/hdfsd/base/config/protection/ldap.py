"""Data. The servers of an LDAP directory, and the places where their passwords are kept."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from urllib.parse import unquote

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection import tls

_URL = re.compile(
    r"(?P<scheme>ldaps?)://(?P<host>\[[0-9a-f:.]+\]|[\w.-]+)(?::(?P<port>[0-9]{1,5}))?"
    r"(?:/(?P<root>[^?]*))?",
    re.IGNORECASE,
)
_BETWEEN_URLS = re.compile(r"[\s,]+(?=\w+://)")
PLAIN_PORT, TLS_PORT = 389, 636


@dataclass(frozen=True, slots=True)
class LdapServer:
    host: str
    port: int
    uses_tls: bool
    root: str = ""
    """The name in the URL's path. As in Java, search bases are relative to it."""

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{'ldaps' if self.uses_tls else 'ldap'}://{host}:{self.port}"


@dataclass(frozen=True, slots=True)
class Password:
    """The places of a password, in the order in which they are tried."""

    aliases: tuple[str, ...] = ()
    """Its names in the credential stores."""
    clear_text: str = field(default="", repr=False)
    file: str | None = None

    @classmethod
    def of_keys(cls, conf: Configuration, key: str, file_key: str, alias_key: str = "") -> Password:
        """Reads the keys that have the password itself, its file, and its alias."""
        aliases = tuple(filter(None, (conf.get(alias_key), key)))
        return cls(aliases, conf.get_untrimmed(key) or "", conf.get_path(file_key))


@dataclass(frozen=True, slots=True)
class Store:
    """A key store or trust store whose password has not been looked up yet."""

    key: str
    path: str
    password: Password
    may_be_missing: bool = False

    @classmethod
    def of_key(cls, conf: Configuration, key: str, password: Password) -> Store | None:
        path = conf.get_path(key)
        return None if path is None else cls(key, path, password)


@dataclass(frozen=True, slots=True, kw_only=True)
class LdapConnection:
    servers: tuple[LdapServer, ...]
    connect_ms: int
    read_ms: int
    starts_tls: bool = False
    checks_host_name: bool = True
    truststore: Store | None = None
    """The certificates to trust; without it, those of the operating system are trusted."""
    keystore: Store | None = None
    versions: tuple[str, ...] = tls.TLS_VERSIONS


def servers_of(
    conf: Configuration, key: str, *, forces_tls: bool = False
) -> tuple[LdapServer, ...]:
    """Reads URLs that are separated by commas or blanks. Raises ConfigError."""
    text = conf.require(key, "write the directory's URL, such as ldaps://ldap.example.com")
    servers = []
    for url in _BETWEEN_URLS.split(text.strip(", \n")):
        found = _URL.fullmatch(url)
        if found is None or int(found["port"] or 1) not in range(1, 1 << 16):
            raise conf.bad_value(key, "URLs such as ldaps://HOST or ldap://HOST:PORT")
        uses_tls = forces_tls or found["scheme"].lower() == "ldaps"
        port = int(found["port"] or (TLS_PORT if uses_tls else PLAIN_PORT))
        root = unquote(found["root"] or "")
        servers.append(LdapServer(found["host"].strip("[]"), port, uses_tls, root))
    return tuple(servers)


def java_checks_host_name(conf: Configuration) -> bool:
    """Returns False if Java's property turns off the check of the name in a server's certificate.
    As in Java, a property without a value counts as true."""
    value = conf.java_property("com.sun.jndi.ldap.object.disableEndpointIdentification")
    return value is None or value.lower() not in ("", "true")


def java_truststore(conf: Configuration) -> Store | None:
    """Returns the store of `tls.java_truststore` in the form of LDAP's other stores."""
    file = tls.java_truststore(conf.java_property)
    if file is None:
        return None
    return Store(file.key, file.path, Password(clear_text=file.password), file.may_be_missing)


def java_keystore(conf: Configuration) -> Store | None:
    """Returns the store with the certificate that Java presents wherever no other one is named."""
    path, password = (conf.java_property(tls.JAVA_KEYSTORE + part) for part in ("", "Password"))
    if not path or path == tls.NO_STORE:
        return None
    return Store(tls.JAVA_KEYSTORE, path, Password(clear_text=password or ""))


def java_versions(conf: Configuration) -> tuple[str, ...]:
    """Returns the versions of TLS that Java's property leaves to clients."""
    return tls.java_versions(conf.java_property(tls.JAVA_CLIENT_VERSIONS))
