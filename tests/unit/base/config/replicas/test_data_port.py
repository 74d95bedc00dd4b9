"""The settings of the data port's protection, and the start rules of secure DataNodes."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Protection
from hdfsd.base.config.replicas.data_port import (
    ENCRYPT_KEY,
    PROTECTION_KEY,
    SUITES_KEY,
    DataPortSecurity,
    Handshake,
)
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

KERBEROS = {"hadoop.security.authentication": "kerberos"}
SASL = {**KERBEROS, PROTECTION_KEY: "Privacy, integrity"}
BITS_KEY = "dfs.encrypt.data.transfer.cipher.key.bitlength"
HIGH, LOW, TLS = Address("h", 9866), Address("h", 1004), TlsAddress("h", 9865)


def settings(values: dict[str, str]) -> DataPortSecurity:
    return DataPortSecurity.of_datanode(Configuration.parse([], values))


@pytest.mark.parametrize(
    ("values", "port", "expected"),
    [
        ({}, 9866, Handshake.NONE),
        ({PROTECTION_KEY: "privacy"}, 9866, Handshake.NONE),
        (SASL, 9866, Handshake.BLOCK_TOKEN),
        (SASL, 1004, Handshake.NONE),
        ({**SASL, ENCRYPT_KEY: "true"}, 1004, Handshake.ENCRYPTION_KEY),
        ({ENCRYPT_KEY: "true"}, 9866, Handshake.ENCRYPTION_KEY),
        ({ENCRYPT_KEY: "true", "hdfsd.unprotected.accepted": ENCRYPT_KEY}, 9866, Handshake.NONE),
    ],
)
def test_the_handshake_is_hadoops(values: dict[str, str], port: int, expected: Handshake) -> None:
    assert settings(values).handshake_at(port) is expected


def test_aes_is_offered_only_if_it_is_configured() -> None:
    assert settings(SASL).levels == (Protection.PRIVACY, Protection.INTEGRITY)
    assert settings(SASL).aes_key_bytes == 0
    assert settings({**SASL, SUITES_KEY: "aes/ctr/nopadding"}).aes_key_bytes == 16
    assert settings({**SASL, SUITES_KEY: "AES/CTR/NoPadding", BITS_KEY: "256"}).aes_key_bytes == 32
    with pytest.raises(ConfigError, match="128, 192 or 256"):
        settings({**SASL, SUITES_KEY: "AES/CTR/NoPadding", BITS_KEY: "64"})
    with pytest.raises(ConfigError, match="AES/CTR/NoPadding"):
        settings({**SASL, SUITES_KEY: "SM4/CTR/NoPadding"})
    assert settings({SUITES_KEY: "SM4/CTR/NoPadding"}) == DataPortSecurity()


@pytest.mark.parametrize(
    ("values", "data", "web"),
    [
        ({}, HIGH, None),
        (SASL, HIGH, TLS),
        (SASL, HIGH, LOW),
        (KERBEROS, LOW, LOW),
        (KERBEROS, LOW, TLS),
        ({**KERBEROS, "ignore.secure.ports.for.testing": "true"}, HIGH, HIGH),
        ({**SASL, "hdfsd.unprotected.accepted": PROTECTION_KEY}, HIGH, TLS),
    ],
)
def test_a_datanode_with_safe_ports_starts(
    values: dict[str, str], data: Address, web: Address | None
) -> None:
    settings(values).check_ports(data, web)


@pytest.mark.parametrize(
    ("values", "data", "web", "cure"),
    [
        (KERBEROS, HIGH, TLS, PROTECTION_KEY),
        ({**KERBEROS, ENCRYPT_KEY: "true"}, HIGH, TLS, PROTECTION_KEY),
        (SASL, HIGH, HIGH, "HTTPS_ONLY"),
        (SASL, HIGH, Address("h", 0), "HTTPS_ONLY"),
        (KERBEROS, LOW, None, "address of its web server"),
    ],
)
def test_other_secure_datanodes_are_refused(
    values: dict[str, str], data: Address, web: Address | None, cure: str
) -> None:
    with pytest.raises(ConfigError, match=f"Cannot start secure DataNode .*{cure}"):
        settings(values).check_ports(data, web)
