"""The steps of SASL GSSAPI, with a readable context."""

from __future__ import annotations

import pytest

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.errors import SaslFailed
from hdfsd.protocol.security.mechanisms.gssapi import GssapiClient, GssapiServer
from tests.support.fakes.kerberos import TICKET, FakeContext

OFFER = b"S\x06\x01\x00\x00"
LEVELS = (Protection.INTEGRITY, Protection.PRIVACY)


def server_that_has_offered() -> GssapiServer:
    server = GssapiServer(FakeContext(is_server=True, is_mutual=False), LEVELS)
    assert server.step(TICKET + b"alice") == OFFER
    return server


def test_with_mutual_authentication_the_offer_follows_an_empty_response() -> None:
    server = GssapiServer(FakeContext(is_server=True), LEVELS)
    client = GssapiClient(FakeContext(is_server=False), [Protection.INTEGRITY])
    assert client.step(server.step(TICKET + b"alice")) == b""
    assert server.step(b"") == OFFER
    assert server.protection is None
    assert server.step(client.step(OFFER)) == b""
    assert server.protection is client.protection is Protection.INTEGRITY


def test_a_client_that_returns_the_offer_gets_the_strongest_level() -> None:
    server = server_that_has_offered()
    server.step(OFFER)
    assert server.layer is not None
    assert (server.layer.wrap(b"x"), server.layer.unwrap(b"Ex")) == (b"Ex", b"x")
    with pytest.raises(SaslFailed, match="not encrypted, although privacy was agreed"):
        server.layer.unwrap(b"Sx")


@pytest.mark.parametrize(
    ("choice", "refusal"),
    [
        (b"S\x01\x01\x00\x00", "No common protection layer"),
        (b"S\x04\x01\x00\x00hdfs", "can't authenticate as another principal"),
        (b"S\x04", "too short"),
    ],
)
def test_a_bad_choice_is_refused(choice: bytes, refusal: str) -> None:
    server = server_that_has_offered()
    with pytest.raises(SaslFailed, match=refusal):
        server.step(choice)
    assert server.protection is None
