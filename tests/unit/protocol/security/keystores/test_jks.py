"""Key stores that Java's keytool wrote (tests/golden/data/keystores)."""

from __future__ import annotations

from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.serialization import load_der_private_key
from cryptography.x509 import load_der_x509_certificate

from hdfsd.protocol.security.keystores.jceks import BadStore
from hdfsd.protocol.security.keystores.jks import KeyEntry, content_of, private_key

STORES = Path(__file__).parents[4] / "golden/data/keystores"


@pytest.mark.parametrize(
    ("name", "aliases"), [("server.jks", ["a-former", "nn1"]), ("server.jceks", ["nn1"])]
)
def test_each_key_belongs_to_its_certificate(name: str, aliases: list[str]) -> None:
    found = content_of((STORES / name).read_bytes(), "storepass")
    assert found.certificates == ()
    assert sorted(entry.alias for entry in found.keys) == aliases
    for entry in found.keys:
        key = load_der_private_key(private_key(entry, "keypass1"), None)
        assert isinstance(key, EllipticCurvePrivateKey)
        assert key.public_key() == load_der_x509_certificate(entry.chain[0]).public_key()
        with pytest.raises(BadStore, match="can't be opened"):
            private_key(entry, "storepass")


def test_certificates_can_be_read_without_a_password() -> None:
    content = (STORES / "trust.jks").read_bytes()
    assert len(content_of(content, "").certificates) == 3
    with pytest.raises(BadStore, match="the password is wrong"):
        content_of(content, "storepass")


def test_a_key_without_certificates_is_left_out() -> None:
    """Java can store one (KeyStore.setKeyEntry)."""
    entry = b"\0\0\0\1" + b"\0\3nn1" + bytes(8) + b"\0\0\0\4seal" + bytes(4)
    store = b"\xfe\xed\xfe\xed" + b"\0\0\0\2" + b"\0\0\0\1" + entry + bytes(20)
    assert content_of(store, "").keys == ()


@pytest.mark.parametrize("name", ["server.jks", "server.jceks", "trust.jks"])
def test_damaged_stores_are_refused(name: str) -> None:
    """Without a password, nothing else protects from changes."""
    content = (STORES / name).read_bytes()
    for length in range(4, len(content) - 20, 7):
        with pytest.raises(BadStore):
            content_of(content[:length], "")
    with pytest.raises(BadStore, match="version 7"):
        content_of(content[:4] + b"\0\0\0\7" + content[8:], "")
    with pytest.raises(BadStore, match="unknown kind"):
        content_of(content[:12] + b"\0\0\0\7" + content[16:], "")


def test_damaged_keys_are_refused() -> None:
    entry = content_of((STORES / "server.jks").read_bytes(), "storepass").keys[0]
    for length in range(len(entry.sealed)):
        with pytest.raises(BadStore):
            private_key(KeyEntry("nn1", entry.sealed[:length], ()), "keypass1")
    unknown = entry.sealed.replace(bytes.fromhex("2a0211"), bytes.fromhex("2a0212"))
    with pytest.raises(BadStore, match="unknown way"):
        private_key(KeyEntry("nn1", unknown, ()), "keypass1")
