"""Adapter. Issues the certificate of a secure local cluster.

The key of the authority is not kept, so trusting the authority means trusting this one certificate.
"""

from __future__ import annotations

import secrets
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, pkcs12

from hdfsd.protocol.security.keystores.jks import trust_store
from hdfsd.testing.minicluster.secure_site import CA_FILE, KEYSTORE, STORE_PASSWORD, TRUSTSTORE

LIFETIME = timedelta(days=3650)
SIGNS_CERTIFICATES = x509.KeyUsage(False, False, False, False, False, True, True, False, False)


def issue(directory: Path, hosts: Sequence[str]) -> None:
    """Writes a key store for these hosts, and the authority's certificate as PEM and as JKS."""
    authority_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    issuer = _named(f"hdfsd local cluster {secrets.token_hex(4)}")
    authority = (
        _certificate(issuer, issuer, authority_key, authority_key)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(SIGNS_CERTIFICATES, critical=True)
        .sign(authority_key, SHA256())
    )
    certificate = (
        _certificate(_named(hosts[0]), issuer, key, authority_key)
        .add_extension(x509.SubjectAlternativeName(map(_alternative_name, hosts)), critical=False)
        .sign(authority_key, SHA256())
    )
    encryption = PrivateFormat.PKCS12.encryption_builder().kdf_rounds(1)
    store = pkcs12.serialize_key_and_certificates(
        b"server", key, certificate, [authority], encryption.build(STORE_PASSWORD.encode())
    )
    (directory / KEYSTORE).touch(0o600)
    (directory / KEYSTORE).write_bytes(store)
    (directory / CA_FILE).write_bytes(authority.public_bytes(Encoding.PEM))
    trusted = trust_store(authority.public_bytes(Encoding.DER), STORE_PASSWORD)
    (directory / TRUSTSTORE).write_bytes(trusted)


def _named(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])


def _alternative_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _certificate(
    subject: x509.Name,
    issuer: x509.Name,
    key: ec.EllipticCurvePrivateKey,
    issuer_key: ec.EllipticCurvePrivateKey,
) -> x509.CertificateBuilder:
    begins = datetime.now(UTC) - timedelta(days=1)
    own = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
    signer = x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer_key.public_key())
    serial = x509.random_serial_number()
    return (
        x509.CertificateBuilder(issuer, subject, key.public_key(), serial)
        .not_valid_before(begins)
        .not_valid_after(begins + LIFETIME)
        .add_extension(own, critical=False)
        .add_extension(signer, critical=False)
    )
