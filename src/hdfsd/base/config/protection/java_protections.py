"""Core. The Java properties that protect connections. Like keys, they are obeyed or refused.

Source: ZooKeeper's ZKConfig and X509Util, and the reference guide of Java's JSSE.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from enum import Flag, auto
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import Effect
from hdfsd.base.config.protection.tls import (
    JAVA_CLIENT_VERSIONS,
    JAVA_HTTPS_VERSIONS,
    JAVA_KEYSTORE,
    JAVA_SERVER_VERSIONS,
    JAVA_TRUSTSTORE,
    RELOAD_MS,
    TLS_VERSIONS,
    ClientTlsSettings,
    KeyFile,
    java_truststore,
    java_versions,
)
from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import origin


class Use(Flag):
    """The uses of TLS that Java's properties concern."""

    SERVER = auto()
    HTTPS = auto()
    LDAP = auto()
    ZOOKEEPER = auto()
    CLIENT = HTTPS | LDAP | ZOOKEEPER


SECURE = "zookeeper.client.secure"
_SSL = "zookeeper.ssl."
OBEYED = frozenset(
    {
        SECURE,
        *(
            f"{_SSL}{store}.{part}"
            for store in ("keyStore", "trustStore")
            for part in ("location", "password", "passwordPath", "type")
        ),
        *(f"{_SSL}{name}" for name in ("hostnameVerification", "protocol", "enabledProtocols")),
        *(
            f"{store}{part}"
            for store in (JAVA_TRUSTSTORE, JAVA_KEYSTORE)
            for part in ("", "Password", "Type")
        ),
        "com.sun.jndi.ldap.object.disableEndpointIdentification",
        "java.security.auth.login.config",
        "java.security.krb5.conf",
    }
)
"""The properties that hdfsd obeys, besides `zookeeper.sasl.*` and `zookeeper.server.*`. The type of
a store is recognised by its content."""
_VERSIONS = (JAVA_CLIENT_VERSIONS, JAVA_HTTPS_VERSIONS, JAVA_SERVER_VERSIONS)
_REVOKED, _SUITES = "revoked certificates would be accepted", "other cipher suites would be used"
GUARDS: Mapping[str, tuple[Use, str]] = MappingProxyType(
    {
        "com.sun.net.ssl.checkRevocation": (Use.SERVER | Use.CLIENT, _REVOKED),
        "https.cipherSuites": (Use.HTTPS, _SUITES),
        "jdk.tls.client.cipherSuites": (Use.CLIENT, _SUITES),
        "jdk.tls.server.cipherSuites": (Use.SERVER, _SUITES),
        f"{_SSL}ciphersuites": (Use.ZOOKEEPER, _SUITES),
        f"{_SSL}crl": (Use.ZOOKEEPER, _REVOKED),
        f"{_SSL}ocsp": (Use.ZOOKEEPER, _REVOKED),
        f"{_SSL}context.supplier.class": (
            Use.ZOOKEEPER,
            "the rules of that Java class would not be kept",
        ),
    }
)
"""The properties that hdfsd lacks, each with the uses that it protects and with what happens
without it."""
_FAMILIES = (
    *(_SSL, "javax.net.ssl.", "jdk.tls.", "com.sun.jndi.ldap.object.", "com.sun.security."),
    *("java.security.krb5.", "java.security.manager", "java.security.policy"),
    *("java.security.properties", "javax.security."),
)
"""The beginnings of other properties about protection, which are ignored with a warning."""
_OF_ZOOKEEPER = ("zookeeper.sasl.", "zookeeper.server.")
_OF_HDFS = "namenode|datanode|journalnode|secondarynamenode"
_SIGNS_OF_TLS = (
    (Use.SERVER, _OF_HDFS, "dfs.http.policy", "https"),
    (Use.SERVER | Use.HTTPS, f"{_OF_HDFS}|zkfc", "dfs.http.policy", "https_only"),
    (Use.SERVER, "httpfs", "httpfs.ssl.enabled", "true"),
    (Use.SERVER, "s3", "hdfsd.s3.ssl.enabled", "true"),
    (Use.SERVER, "kms", "hadoop.kms.ssl.enabled", "true"),
    (Use.HTTPS, "namenode|datanode|httpfs|s3", "hadoop.security.key.provider.path", "://https"),
    (Use.LDAP, ".*", ".*ldap.(url|providerurl)", "ldaps:"),
    (Use.LDAP, ".*", ".*ldap.(ssl|enablestarttls)", "true"),
)
"""Each use, with patterns for the daemons, keys and values that turn it on."""


def uses_of_tls(conf: Configuration, daemon: str, properties: Mapping[str, str]) -> Use:
    """Returns what a daemon such as `zkfc` uses TLS for."""

    def has(keys: str, value: str) -> bool:
        matching = (key for key, _ in conf.set_keys() if re.fullmatch(keys, key))
        return any(value in (conf.get(key) or "").lower() for key in matching)

    found = Use(0)
    for use, daemons, keys, value in _SIGNS_OF_TLS:
        if re.fullmatch(daemons, daemon) and has(keys, value):
            found |= use
    is_secure = properties.get(SECURE, "false").lower() != "false"
    if daemon == "namenode":
        has_zookeeper_tls = is_secure and has("dfs.namenode.(shared.)?edits.dir.*", "bookkeeper:")
    else:
        shares_logins = daemon in ("httpfs", "kms") and (
            has(".*signer.secret.provider", "zookeeper") or has(".*secret-manager.enable", "true")
        )
        has_zookeeper_tls = (daemon == "zkfc" or shares_logins) and (
            is_secure or has(".*(zk|zookeeper).*ssl.enabled", "true")
        )
    return found | Use.ZOOKEEPER if has_zookeeper_tls else found


def effects_of(properties: Mapping[str, str]) -> Iterator[tuple[str, Effect]]:
    """Yields each of the properties that is about protection and asks for something."""
    for name, value in properties.items():
        if name in OBEYED or name.startswith(_OF_ZOOKEEPER):
            yield name, Effect.OBEYED
        elif value.lower() in ("", "false"):
            continue
        elif name in _VERSIONS:
            is_usable = any(version in value for version in TLS_VERSIONS)
            yield name, Effect.OBEYED if is_usable else Effect.MISSING
        elif name in GUARDS:
            yield name, Effect.GUARD
        elif name.startswith(_FAMILIES):
            yield name, Effect.MISSING


def zookeeper_tls(
    properties: Mapping[str, str],
    read: Callable[[str], str],
    truststore: KeyFile | None = None,
    keystore: KeyFile | None = None,
) -> ClientTlsSettings | None:
    """Returns the TLS of ZooKeeper's client, or None without TLS. `truststore` and `keystore` come
    from Hadoop's keys and override the stores of the properties. A `truststore` also turns TLS on.
    `read` returns the password in a file. Raises ConfigError."""
    if truststore is None and not is_on(properties, SECURE, default=False):
        return None

    def store(kind: str) -> KeyFile | None:
        key = f"{_SSL}{kind}"
        if not (path := properties.get(f"{key}.location")):
            return None
        file = properties.get(f"{key}.passwordPath")
        return KeyFile(key, path, read(file) if file else properties.get(f"{key}.password", ""))

    checks_host = is_on(properties, f"{_SSL}hostnameVerification", default=True)
    return ClientTlsSettings(
        truststore=truststore or store("trustStore") or java_truststore(properties.get),
        keystore=keystore or store("keyStore"),
        verifier="DEFAULT" if checks_host else "ALLOW_ALL",
        versions=_zookeeper_versions(properties),
        reload_ms=RELOAD_MS,
    )


def _zookeeper_versions(properties: Mapping[str, str]) -> tuple[str, ...]:
    for name in (f"{_SSL}enabledProtocols", f"{_SSL}protocol"):
        if (listed := properties.get(name)) and listed != "TLS":
            if found := tuple(version for version in TLS_VERSIONS if version in listed):
                return found
            raise ConfigError(
                f"-D{name}={listed}{origin(listed)}: write {' or '.join(TLS_VERSIONS)}"
            )
    return java_versions(properties.get(JAVA_CLIENT_VERSIONS))


def is_on(properties: Mapping[str, str], name: str, *, default: bool) -> bool:
    value = properties.get(name, str(default)).strip().lower()
    if value not in ("true", "false"):
        raise ConfigError(f"-D{name}={value}{origin(properties[name])}: write true or false")
    return value == "true"
