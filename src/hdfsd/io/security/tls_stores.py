"""Adapter. TLS contexts from key stores, as Hadoop's keys name them.

A store is a PEM file, or one that `keytool` writes: PKCS12, JKS or JCEKS. The format is recognised
by the content. No private key is written to a disk.
"""

from __future__ import annotations

import logging
import os
import secrets
import ssl
from base64 import b64decode
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import webencodings

from hdfsd.base.config.protection.tls import (
    JAVA_KEYSTORE,
    JAVA_TRUSTSTORE,
    NO_STORE,
    RELOAD_MS,
    TLS_VERSIONS,
    ClientTlsSettings,
    KeyFile,
    ServerTlsSettings,
)
from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import origin
from hdfsd.base.storage.memory_files import create_memory_file
from hdfsd.io.security.renewed_stores import CurrentContext, RenewedStores
from hdfsd.protocol.security.keystores import der, jks, pkcs12
from hdfsd.protocol.security.keystores.cipher_suites import allowed
from hdfsd.protocol.security.keystores.jceks import BadStore

log = logging.getLogger(__name__)

PEM_MARK = b"-----BEGIN "
DER_SEQUENCE = b"\x30"
STORE_BYTES_MAX = 16 << 20
EXPIRES_SOON = timedelta(days=30)
VERSION_OF = {"TLSv1.2": ssl.TLSVersion.TLSv1_2, "TLSv1.3": ssl.TLSVersion.TLSv1_3}

_found_stores: set[str] = set()
"""The paths of the stores that this process has used. Java's defaults must not replace a store
that disappears later, as it may for a moment when it is renewed."""


class ServerContext(ssl.SSLContext):
    certificate_end: datetime


class ClientContext(ssl.SSLContext):
    certificate_end: datetime | None = None


def server_context(settings: ServerTlsSettings) -> ServerContext:
    """Builds a server's TLS context. Raises ConfigError, which names the key and the file, if a
    store is unusable or the certificate has expired."""
    context = ServerContext(ssl.PROTOCOL_TLS_SERVER)
    certificate = _load_own(context, settings.keystore)
    _check_validity(settings.keystore, certificate)
    context.certificate_end = _validity(settings.keystore, certificate)[1]
    if settings.truststore is not None:
        _trust(context, settings.truststore)
        context.verify_mode = ssl.CERT_REQUIRED
    suites = [suite["name"] for suite in context.get_ciphers()]
    wanted = allowed(suites, settings.included_ciphers, settings.excluded_ciphers)
    versions = settings.versions
    if any(name.startswith("TLS_") for name in set(suites) - set(wanted)):
        # Python can't choose among the suites of TLS 1.3.
        versions = tuple(version for version in versions if version != "TLSv1.3")
    older = [name for name in wanted if not name.startswith("TLS_")]
    if not versions or ("TLSv1.3" not in versions and not older):
        raise ConfigError(
            "ssl.server.include.cipher.list, ssl.server.exclude.cipher.list and"
            " hadoop.ssl.enabled.protocols leave no cipher suite: allow more"
        )
    if older:
        context.set_ciphers(":".join(older))
    else:
        versions = ("TLSv1.3",)
    _limit_versions(context, versions)
    return context


def client_context(settings: ClientTlsSettings, *, is_local: bool = False) -> ssl.SSLContext:
    """Builds a client's TLS context; `is_local` is for connections to this machine. Raises
    ConfigError."""
    context = ClientContext(ssl.PROTOCOL_TLS_CLIENT)
    store = settings.truststore
    if store is None or _gives_way(store):
        context.load_default_certs()
    elif (store.key, store.path) == (JAVA_TRUSTSTORE, NO_STORE):
        log.warning("%s: no server is trusted", _name(store))
    else:
        _trust(context, store)
    if settings.also_trusted is not None:
        try:
            _trust(context, settings.also_trusted)
        except ConfigError as error:
            log.warning("only the authorities of the operating system are trusted: %s", error)
    if settings.keystore is not None:
        try:
            certificate = _load_own(context, settings.keystore)
            context.certificate_end = _validity(settings.keystore, certificate)[1]
        except ConfigError as error:
            # Sites set Java's property for all programs, often to a store without a key.
            if settings.keystore.key != JAVA_KEYSTORE or settings.keystore.path in _found_stores:
                raise
            log.warning("no certificate is presented: %s", error)
        else:
            _found_stores.add(settings.keystore.path)
    context.check_hostname = not (
        settings.verifier == "ALLOW_ALL"
        or (settings.verifier == "DEFAULT_AND_LOCALHOST" and is_local)
    )
    _limit_versions(context, settings.versions)
    return context


def _gives_way(store: KeyFile) -> bool:
    """Returns whether Java would trust its default authorities, because it can't open the store."""
    if not store.may_be_missing or store.path == NO_STORE or store.path in _found_stores:
        return False
    if os.path.isfile(store.path) and os.access(store.path, os.R_OK):
        _found_stores.add(store.path)
        return False
    log.warning("%s can't be read, so the system's authorities are trusted", _name(store))
    return True


def renewed_context(settings: ClientTlsSettings, *, is_local: bool = False) -> CurrentContext:
    """Works like `client_context`, but each connection uses the newest content of the stores."""
    context = CurrentContext(ssl.PROTOCOL_TLS_CLIENT)
    context.stores = RenewedStores(
        lambda: client_context(settings, is_local=is_local),
        (settings.truststore, settings.also_trusted, settings.keystore),
        settings.reload_ms,
    )
    context.check_hostname = context.stores.context.check_hostname
    return context


def trusting_context(truststore: KeyFile, keystore: KeyFile | None) -> ssl.SSLContext:
    """Builds the context of a client that trusts only these certificates, and checks host names.
    It follows changes of the stores."""
    return renewed_context(
        ClientTlsSettings(
            truststore=truststore,
            keystore=keystore,
            verifier="DEFAULT",
            versions=TLS_VERSIONS,
            reload_ms=RELOAD_MS,
        )
    )


def _limit_versions(context: ssl.SSLContext, versions: Sequence[str]) -> None:
    context.minimum_version = VERSION_OF[versions[0]]
    context.maximum_version = VERSION_OF[versions[-1]]


def _trust(context: ssl.SSLContext, store: KeyFile) -> None:
    """Trusts the certificates of a store. As in Java, each certificate is trusted by itself, not
    only those of authorities."""
    try:
        context.load_verify_locations(cadata=_trusted(store))
    except ssl.SSLError as error:
        raise ConfigError(f"{_name(store)}: its certificates can't be read: {error}") from error
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN


def _trusted(store: KeyFile) -> str | bytes:
    """Returns a store's certificates in PEM or DER form. As in Java, this includes the certificates
    of private keys."""
    content = _read(store)
    if PEM_MARK in content:
        return content.decode("ascii")
    found = _opened(store, content)
    certificates = dict.fromkeys([*found.certificates, *(entry.chain[0] for entry in found.keys)])
    if not certificates:
        raise ConfigError(
            f"{_name(store)}: it has no certificates: add those that sign the peers' certificates"
        )
    return b"".join(certificates)


def _load_own(context: ssl.SSLContext, store: KeyFile) -> bytes:
    """Loads the private key and its certificates; returns its own certificate, in DER or PEM."""
    content = _read(store)
    password = store.key_password or store.password
    own = content
    if PEM_MARK not in content:
        key, chain = _key_and_chain(store, content)
        own = chain[0]
        content, password = _pem_of(key, chain)
    # OpenSSL reads keys and certificate chains only from files, so this file is in memory.
    descriptor = create_memory_file("keystore")
    try:
        with open(descriptor, "wb", closefd=False) as file:
            file.write(content)
        context.load_cert_chain(f"/proc/self/fd/{descriptor}", password=password)
    except (ssl.SSLError, ValueError) as error:
        raise ConfigError(
            f"{_name(store)}: no certificate with its private key can be read from it; check"
            f" {_password_key(store)}: {error}"
        ) from error
    finally:
        os.close(descriptor)
    return own


def _key_and_chain(store: KeyFile, content: bytes) -> tuple[Any, list[bytes]]:
    """Returns the private key of a store that `keytool` wrote, and its certificates in DER form."""
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    entries = _opened(store, content).keys
    if not entries:
        raise ConfigError(f"{_name(store)}: it has no private key with its certificate")
    # Prefer a key that is still valid: an expired key may have been left in the store.
    entry = next((one for one in entries if _is_valid(store, one.chain[0])), entries[0])
    if content.startswith(jks.MAGICS):
        unseal, passwords = jks.private_key, [store.key_password or store.password]
    else:
        # keytool ignores a key's own password in PKCS12, so the store's is tried next.
        unseal = pkcs12.private_key
        passwords = [*filter(None, [store.key_password]), *pkcs12.forms_of(store.password)]
    for password in passwords:
        try:
            return load_der_private_key(unseal(entry, password), None), list(entry.chain)
        except ValueError as error:
            failure = error
    raise ConfigError(f"{_name(store)}: {failure}: check {store.key}.keypassword") from failure


def _pem_of(key: Any, chain: Sequence[bytes]) -> tuple[bytes, str]:
    """Returns the key and certificates in PEM form, and the random password that encrypts the
    key."""
    from cryptography.hazmat.primitives.serialization import (
        BestAvailableEncryption,
        Encoding,
        PrivateFormat,
    )

    password = secrets.token_hex(16)
    encryption = BestAvailableEncryption(password.encode())
    parts = [key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption)]
    parts += [ssl.DER_cert_to_PEM_cert(certificate).encode() for certificate in chain]
    return b"".join(parts), password


def _opened(store: KeyFile, content: bytes) -> jks.Content:
    is_java = content.startswith(jks.MAGICS)
    if not is_java and not content.startswith(DER_SEQUENCE):
        raise ConfigError(f"{_name(store)}: its format is neither PEM, PKCS12 nor JKS")
    content_of = jks.content_of if is_java else pkcs12.content_of
    try:
        return content_of(content, store.password)
    except BadStore as error:
        raise ConfigError(f"{_name(store)}: {error}: check {_password_key(store)}") from error


def _check_validity(store: KeyFile, certificate: bytes) -> None:
    begins, ends = _validity(store, certificate)
    now = datetime.now(UTC)
    if now > ends:
        raise ConfigError(f"{_name(store)}: its certificate expired on {ends:%Y-%m-%d}: renew it")
    if ends - now < EXPIRES_SOON:
        log.warning("%s: its certificate expires on %s: renew it", _name(store), ends.date())
    if now < begins:
        raise ConfigError(f"{_name(store)}: its certificate is valid only from {begins:%Y-%m-%d}")


def _is_valid(store: KeyFile, certificate: bytes) -> bool:
    begins, ends = _validity(store, certificate)
    return begins <= datetime.now(UTC) <= ends


def _validity(store: KeyFile, certificate: bytes) -> tuple[datetime, datetime]:
    try:
        if PEM_MARK in certificate:
            text = certificate.partition(b"-----BEGIN CERTIFICATE-----")[2].partition(b"-----")[0]
            certificate = b64decode(text)
        found = der.certificate(certificate)
    except ValueError as error:
        raise ConfigError(f"{_name(store)}: its certificate can't be read: {error}") from error
    return found.begins, found.ends


def _name(store: KeyFile) -> str:
    """Returns the setting that names a store. The keys of stores for LDAP lack `.location`."""
    is_of_ldap = ".ldap." in store.key or store.key.startswith("javax.")
    return f"{store.key}{'' if is_of_ldap else '.location'}={store.path}{origin(store.path)}"


def _password_key(store: KeyFile) -> str:
    return store.key + ("Password" if store.key.startswith("javax.") else ".password")


def _read(store: KeyFile) -> bytes:
    try:
        with Path(store.path).open("rb") as file:
            content = file.read(STORE_BYTES_MAX + 1)
    except OSError as error:
        raise ConfigError(f"{_name(store)}: can't be read: {error.strerror}") from error
    if len(content) > STORE_BYTES_MAX:
        raise ConfigError(
            f"{_name(store)}: too large for a key store (limit {STORE_BYTES_MAX} bytes)"
        )
    # PEM is ASCII, but editors add a byte order mark, and bundles have comments in any language.
    pem: bytes = webencodings.decode(content, "utf-8", "ignore")[0].encode("ascii", "ignore")
    return pem if PEM_MARK in pem else content
