"""Core. Decides how a process logs in to ZooKeeper, from the Java properties of ZooKeeper's client.

Source: ZooKeeper's ZKClientConfig, ZooKeeperSaslClient and SaslServerPrincipal.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import unquote, urlsplit

from hdfsd.base.config.protection.java_protections import is_on
from hdfsd.base.config.protection.security import Keytab, SecuritySettings
from hdfsd.base.errors import ConfigError
from hdfsd.protocol.security.jaas import LoginModule, parse_jaas

JAAS_PROPERTY = "java.security.auth.login.config"
SECTION_PROPERTY = "zookeeper.sasl.clientconfig"
KERBEROS_MODULE = "com.sun.security.auth.module.Krb5LoginModule"
DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule"


@dataclass(frozen=True, slots=True)
class Password:
    """A login with DIGEST-MD5."""

    user: str
    password: str = field(repr=False)


def uses_sasl(properties: Mapping[str, str]) -> bool:
    return is_on(properties, "zookeeper.sasl.client", default=True)


def uses_canonical_host(properties: Mapping[str, str]) -> bool:
    """Returns whether a server's principal has its canonical name instead of the configured one."""
    return not properties.get("zookeeper.server.principal") and is_on(
        properties, "zookeeper.sasl.client.canonicalize.hostname", default=True
    )


def server_principal(properties: Mapping[str, str], host: str) -> str:
    """Returns the principal of a server. It ends with `@` if Kerberos is to find the realm."""
    service = properties.get("zookeeper.sasl.client.username") or "zookeeper"
    name = properties.get("zookeeper.server.principal") or f"{service}/{host.lower()}"
    return name if "@" in name else f"{name}@{properties.get('zookeeper.server.realm', '')}"


def jaas_path(properties: Mapping[str, str]) -> str:
    """Returns the path of the JAAS file, or "" if there is none. Java also accepts a URL, and a
    further `=` that turns off its default files."""
    return _path_of(properties.get(JAAS_PROPERTY, "").removeprefix("="))


def _path_of(text: str) -> str:
    return unquote(urlsplit(text).path) if text.lower().startswith("file:") else text


def login_in(
    jaas: str, properties: Mapping[str, str], krb5_conf: str | None
) -> SecuritySettings | Password | None:
    """Returns the login of the client's section in the text of a JAAS file, or None if the file is
    meant for other programs. Raises ConfigError."""
    name = properties.get(SECTION_PROPERTY, "Client")
    modules = parse_jaas(jaas).get(name)
    if not modules:
        if SECTION_PROPERTY in properties:
            raise ConfigError(f"there is no section {name}, which -D{SECTION_PROPERTY} names")
        return None
    for module in modules:
        if module.name == KERBEROS_MODULE:
            return _kerberos(_expanded(module, properties), krb5_conf)
        if module.name == DIGEST_MODULE:
            module = _expanded(module, properties)
            return Password(_option(module, "username"), _option(module, "password"))
    raise ConfigError(
        f"hdfsd can't load the Java class {modules[0].name}: use {KERBEROS_MODULE} or"
        f" {DIGEST_MODULE} in the section {name}"
    )


def misspelt_sections(jaas: str) -> list[str]:
    """Returns the sections that differ from `Client` only in letter case. Java ignores them."""
    return [name for name in parse_jaas(jaas) if name != "Client" and name.lower() == "client"]


def _kerberos(module: LoginModule, krb5_conf: str | None) -> SecuritySettings:
    """Prefers the keytab if there are both kinds of credentials, because it never expires."""
    if module.is_on("useKeyTab") and ("keyTab" in module.options or not _has_cache(module)):
        keytab = Keytab(_path_of(_option(module, "keyTab")), _option(module, "principal"))
        return SecuritySettings(kerberos=True, keytab=keytab, krb5_conf=krb5_conf)
    if _has_cache(module):
        cache = module.options.get("ticketCache")
        return SecuritySettings(kerberos=True, ticket_cache=cache, krb5_conf=krb5_conf)
    raise ConfigError(f"{module.name} needs useKeyTab=true or useTicketCache=true")


def _has_cache(module: LoginModule) -> bool:
    return module.is_on("useTicketCache")


def _option(module: LoginModule, name: str) -> str:
    if not module.options.get(name):
        raise ConfigError(f"{module.name} needs the option {name}")
    return module.options[name]


def _expanded(module: LoginModule, properties: Mapping[str, str]) -> LoginModule:
    """Replaces `${property}` in the values of the options."""
    known = {"/": "/", **properties}

    def expand(option: str, value: str) -> str:
        try:
            return re.sub(r"\$\{([^${}]*+)\}", lambda match: known[match[1]], value)
        except KeyError:
            raise ConfigError(f"the option {option} names a property that is not set") from None

    return LoginModule(module.name, {key: expand(key, v) for key, v in module.options.items()})
