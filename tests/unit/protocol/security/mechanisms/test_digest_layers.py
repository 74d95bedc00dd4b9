"""The layers of DIGEST-MD5. Real clients check them in tests/interop/security."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import SaslFailed
from hdfsd.protocol.security.mechanisms.digest_layers import CIPHERS, DigestLayer

pytestmark = pytest.mark.parametrize("cipher", [None, *CIPHERS])


def ends(cipher: str | None) -> tuple[DigestLayer, DigestLayer]:
    key = bytes(range(16))
    return DigestLayer(key, cipher, is_client=True), DigestLayer(key, cipher, is_client=False)


def test_messages_of_every_padding_arrive_in_both_directions(cipher: str | None) -> None:
    client, server = ends(cipher)
    for size in range(20):
        data = bytes(range(size))
        assert client.unwrap(server.wrap(server.unwrap(client.wrap(data)))) == data


def test_every_changed_byte_is_noticed(cipher: str | None) -> None:
    token = ends(cipher)[0].wrap(b"message")
    for at in range(len(token)):
        for altered in (token[:at] + bytes((token[at] ^ 1,)) + token[at + 1 :], token[:at]):
            with pytest.raises(SaslFailed):
                ends(cipher)[1].unwrap(altered)


def test_a_message_can_be_neither_repeated_nor_reflected(cipher: str | None) -> None:
    client, server = ends(cipher)
    token = client.wrap(b"message")
    server.unwrap(token)
    for end in (server, client):
        with pytest.raises(SaslFailed, match="altered or is out of order"):
            end.unwrap(token)
