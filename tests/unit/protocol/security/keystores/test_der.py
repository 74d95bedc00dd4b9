from __future__ import annotations

from contextlib import suppress

from cryptography.hazmat.primitives.serialization import Encoding

from hdfsd.protocol.security.keystores import der
from hdfsd.protocol.security.keystores.jceks import BadStore
from tests.support.certificates import authority, issue

CERTIFICATE = issue("server", authority("ours")).certificate


def test_a_certificate_is_read_as_cryptography_reads_it() -> None:
    assert der.certificate(CERTIFICATE.public_bytes(Encoding.DER)) == (
        CERTIFICATE.issuer.public_bytes(),
        CERTIFICATE.subject.public_bytes(),
        CERTIFICATE.not_valid_before_utc,
        CERTIFICATE.not_valid_after_utc,
    )


def test_damage_causes_no_other_error_than_bad_store() -> None:
    whole, refused = CERTIFICATE.public_bytes(Encoding.DER), 0
    for at in range(len(whole)):
        with suppress(BadStore):
            refused += 1
            der.certificate(whole[:at] + b"\xff" + whole[at + 1 :])
            refused -= 1
    assert refused > 20
