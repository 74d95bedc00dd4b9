"""Data. TLS of web servers and their clients, from `ssl-server.xml` and `ssl-client.xml`.

As in Hadoop, these files are in the configuration directory, and a key of the site files names each
of them (SSLFactory, DFSUtil.loadSslConfiguration, HttpServer2).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.base.errors import ConfigError

TLS_VERSIONS = ("TLSv1.2", "TLSv1.3")
"""The versions that are still secure. Hadoop's lists may name older ones as well."""
VERIFIERS = ("DEFAULT", "DEFAULT_AND_LOCALHOST", "STRICT", "STRICT_IE6", "ALLOW_ALL")
PROTOCOLS_KEY = "hadoop.ssl.enabled.protocols"
JAVA_TRUSTSTORE = "javax.net.ssl.trustStore"
JAVA_KEYSTORE = "javax.net.ssl.keyStore"
NO_STORE = "NONE"
"""The path with which Java's properties name an empty store."""
JAVA_CLIENT_VERSIONS = "jdk.tls.client.protocols"
JAVA_HTTPS_VERSIONS = "https.protocols"
JAVA_SERVER_VERSIONS = "jdk.tls.server.protocols"
RELOAD_MS = 1000
"""The interval at which key stores and trust stores are checked, if no setting gives one."""
SecretOf = Callable[[Configuration, str], str]
"""A function that reads a key whose value may be in a credential provider. It returns "" if the key
is unset."""


@dataclass(frozen=True, slots=True)
class KeyFile:
    """A file with keys or certificates."""

    key: str
    """The file's name in the configuration, such as `ssl.server.keystore`, for messages."""
    path: str
    password: str
    key_password: str = ""
    """The password of the private key, if it differs from that of the file."""
    may_be_missing: bool = field(default=False, compare=False)
    """Whether the default authorities take the place of a trust store that can't be opened."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerTlsSettings:
    keystore: KeyFile
    truststore: KeyFile | None
    """The certificates that clients must have, or that signed theirs. With None, clients need no
    certificate."""
    versions: tuple[str, ...]
    excluded_ciphers: tuple[str, ...]
    """The cipher suites that are not used, as Java's names or as patterns for them."""
    included_ciphers: tuple[str, ...]
    """The only cipher suites that are used, in the same form. An empty tuple allows all."""
    reload_ms: int

    @classmethod
    def from_configuration(
        cls, site: Configuration, ssl: Configuration, server: WebServer, secret_of: SecretOf
    ) -> ServerTlsSettings:
        """Reads the settings from the server's own file `ssl`. Raises ConfigError."""
        path = ssl.get_path("ssl.server.keystore.location")
        password = secret_of(ssl, "ssl.server.keystore.password")
        for key, value in (("location", path), ("password", password)):
            if not value:
                raise ConfigError(
                    f"ssl.server.keystore.{key} is not set: web pages with TLS need it in the file"
                    f" that {server.file_key} names ({site.value(server.file_key)})"
                )
        auth = server.auth_key
        truststore = None
        if (ssl if auth.startswith("ssl.") else site).value(auth):
            trusted = ssl.get_path("ssl.server.truststore.location")
            if trusted is None:
                raise ConfigError(
                    f"{auth}=true needs ssl.server.truststore.location, the certificates that"
                    " clients may have"
                )
            truststore = KeyFile(
                "ssl.server.truststore", trusted, secret_of(ssl, "ssl.server.truststore.password")
            )
        return cls(
            keystore=KeyFile(
                "ssl.server.keystore",
                path or "",
                password,
                secret_of(ssl, "ssl.server.keystore.keypassword"),
            ),
            truststore=truststore,
            versions=java_versions(site.java_property(JAVA_SERVER_VERSIONS), tls_versions(site)),
            excluded_ciphers=ssl.get_list("ssl.server.exclude.cipher.list"),
            included_ciphers=ssl.get_list("ssl.server.include.cipher.list"),
            reload_ms=ssl.value("ssl.server.stores.reload.interval"),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientTlsSettings:
    truststore: KeyFile | None
    """The trusted certificates, or None for the authorities that the operating system trusts."""
    keystore: KeyFile | None
    """The client's own certificate."""
    verifier: str
    """How the server's host name is checked: one of VERIFIERS."""
    versions: tuple[str, ...]
    reload_ms: int
    also_trusted: KeyFile | None = None
    """A store that is trusted in addition to the operating system's authorities. Sites often name
    Java's store only for LDAP, so it must not displace the authorities of other servers."""

    @classmethod
    def from_configuration(
        cls, site: Configuration, ssl: Configuration, secret_of: SecretOf
    ) -> ClientTlsSettings:
        """Reads the settings from the clients' own file `ssl`, which may be empty. Raises
        ConfigError."""
        truststore = ssl.get_path("ssl.client.truststore.location")
        keystore = ssl.get_path("ssl.client.keystore.location")
        verifier = str(site.value("hadoop.ssl.hostname.verifier")).upper()
        if verifier not in VERIFIERS:
            raise site.bad_value("hadoop.ssl.hostname.verifier", f"one of {', '.join(VERIFIERS)}")
        presents = site.value("hadoop.ssl.require.client.cert") or site.value(
            "dfs.client.https.need-auth"
        )
        return cls(
            truststore=(
                truststore
                and KeyFile(
                    "ssl.client.truststore",
                    truststore,
                    secret_of(ssl, "ssl.client.truststore.password"),
                )
            )
            or None,
            also_trusted=None if truststore else java_truststore(site.java_property),
            keystore=KeyFile(
                "ssl.client.keystore",
                keystore,
                secret_of(ssl, "ssl.client.keystore.password"),
                secret_of(ssl, "ssl.client.keystore.keypassword"),
            )
            if presents and keystore
            else None,
            verifier=verifier,
            versions=java_versions(
                site.java_property(JAVA_HTTPS_VERSIONS) or site.java_property(JAVA_CLIENT_VERSIONS),
                tls_versions(site),
            ),
            reload_ms=ssl.value("ssl.client.stores.reload.interval"),
        )


def java_truststore(java_property: Callable[[str], str | None]) -> KeyFile | None:
    """Returns the store that a Java process trusts wherever no other one is named. If that file
    is missing, Java opens its own `cacerts`, but with the password, type and provider that the
    properties give. So it trusts the default authorities only if these fit that file."""
    path, password, kind, provider = (
        java_property(f"{JAVA_TRUSTSTORE}{part}") or ""
        for part in ("", "Password", "Type", "Provider")
    )
    fits = (
        password in ("", "changeit")
        and kind.upper() in ("", "JKS", "PKCS12")
        and provider in ("", "SUN")
    )
    return KeyFile(JAVA_TRUSTSTORE, path, password, may_be_missing=fits) if path else None


def java_versions(listed: str | None, versions: tuple[str, ...] = TLS_VERSIONS) -> tuple[str, ...]:
    """Returns `versions` from the oldest one that a Java property lists, because the list only sets
    a minimum. A list that names none of them changes nothing."""
    first = next((at for at, version in enumerate(versions) if version in (listed or "")), 0)
    return versions[first:]


def tls_versions(site: Configuration) -> tuple[str, ...]:
    """Returns the secure versions in hadoop.ssl.enabled.protocols, or all secure versions unless
    the user's files set that key."""
    if site.source(PROTOCOLS_KEY) == "default":
        return TLS_VERSIONS
    listed = site.get_list(PROTOCOLS_KEY)
    found = tuple(version for version in TLS_VERSIONS if version in listed)
    if not found:
        raise site.bad_value(PROTOCOLS_KEY, f"{' or '.join(TLS_VERSIONS)}; others are not secure")
    return found
