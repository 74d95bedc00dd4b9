"""The two ends of the data port's SASL handshake, with values only."""

from __future__ import annotations

import os
from dataclasses import replace

import pytest

from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.protection.security import Protection
from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.errors import InvalidEncryptionKey, InvalidToken, RemoteFault, SaslFailed
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.mechanisms.digest_layers import DigestLayer
from hdfsd.protocol.security.mechanisms.digest_md5 import directives
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, NameNodeKeys, key_ids
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.transfer.handshake import (
    MAGIC,
    AesKeys,
    ClientHandshake,
    Credentials,
    SaslMessage,
    ServerHandshake,
    Wrapping,
    credentials_for,
    refusal,
)
from hdfsd.protocol.wire.packets import message_bounds

AUTH, INTEGRITY, PRIVACY = Protection
TOKENS = BlockTokenSettings(enabled=True)
NAMENODE = NameNodeKeys(TOKENS, key_ids(0, 1), os.urandom, now_ms=0)
KEYS = DataNodeKeys(TOKENS)
KEYS.merge("nn", "BP-1", NAMENODE.exported(), now_ms=0)
TOKEN = NAMENODE.signer("BP-1").token("alice", 1, AccessMode.READ, now_ms=0)
KEY = NAMENODE.signer("BP-1").encryption_key(os.urandom, now_ms=0)
AES = DataPortSecurity(levels=(AUTH, INTEGRITY, PRIVACY), aes_key_bytes=24)
ENCRYPTED = DataPortSecurity(encrypts=True)


def parsed(data: bytes) -> SaslMessage:
    bounds = message_bounds(data, 0, len(data))
    assert bounds is not None
    return SaslMessage.FromString(data[bounds[0] :])


def shake(
    settings: DataPortSecurity, credentials: Credentials, now_ms: int = 0
) -> tuple[Wrapping, Wrapping]:
    """Returns the results of the client and the server. A refusal reaches the client."""
    client = ClientHandshake(credentials, os.urandom)
    server = ServerHandshake(settings, KEYS, os.urandom, now_ms=now_ms)
    response = client.respond(parsed(server.challenge(parsed(client.opening()[len(MAGIC) :]))))
    try:
        last, wrapping = server.finish(parsed(response))
    except RemoteFault as error:
        last, wrapping = refusal(error), None
    return client.finish(parsed(last)), wrapping


def test_aes_needs_privacy_and_the_datanodes_setting() -> None:
    assert shake(AES, Credentials.of_token(TOKEN, (AUTH,))) == (None, None)
    for settings, level in ((AES, INTEGRITY), (replace(AES, aes_key_bytes=0), PRIVACY)):
        client, server = shake(settings, Credentials.of_token(TOKEN, (level,)))
        assert isinstance(client, DigestLayer)
        assert isinstance(server, DigestLayer)
        assert server.unwrap(client.wrap(b"data")) == b"data"
    client, server = shake(AES, Credentials.of_token(TOKEN, (AUTH, PRIVACY)))
    assert isinstance(client, AesKeys)
    assert server == AesKeys(client.receive_key, client.receive_iv, client.send_key, client.send_iv)
    assert len(client.send_key) == 24
    assert client.send_key != client.receive_key
    assert repr(client.send_key) not in repr(client)


def test_a_client_cannot_lower_the_level() -> None:
    settings = DataPortSecurity(levels=(PRIVACY,))
    server = ServerHandshake(settings, KEYS, os.urandom, now_ms=0)
    opening = SaslMessage(status=SaslMessage.SUCCESS)
    opening.handshakeSecret.secret, opening.handshakeSecret.bpid = b"auth", "BP-1"
    challenge = parsed(server.challenge(opening))
    assert directives(challenge.payload)[b"qop"] == b"auth-conf"
    challenge.payload = challenge.payload.replace(b"auth-conf", b"auth")
    client = ClientHandshake(Credentials.of_token(TOKEN, (AUTH,)), os.urandom)
    with pytest.raises(SaslFailed, match="No common protection layer"):
        server.finish(parsed(client.respond(challenge)))


def test_refusals_tell_the_client_what_to_renew() -> None:
    with pytest.raises(InvalidToken, match="is expired"):
        shake(AES, Credentials.of_token(TOKEN, (AUTH,)), now_ms=1 << 40)
    with pytest.raises(SaslFailed, match="Mismatched response"):
        shake(AES, Credentials.of_token(replace(TOKEN, password=b"guess"), (AUTH,)))
    with pytest.raises(InvalidEncryptionKey, match="doesn't exist"):
        shake(ENCRYPTED, Credentials.of_key(KEY), now_ms=1 << 40)


def test_tokens_and_keys_do_not_replace_each_other() -> None:
    assert shake(ENCRYPTED, Credentials.of_key(KEY))[0] is not None
    with pytest.raises(SaslFailed, match="not that of a data encryption key"):
        shake(ENCRYPTED, Credentials.of_token(TOKEN, (PRIVACY,)))
    with pytest.raises(SaslFailed, match="not that of a block token"):
        shake(AES, Credentials.of_key(KEY))


def test_the_key_names_the_cipher() -> None:
    key = type(KEY).FromString(KEY.SerializeToString())
    key.encryptionAlgorithm = "RC4"
    client, _ = shake(ENCRYPTED, Credentials.of_key(key))
    assert isinstance(client, DigestLayer)
    assert len(client.wrap(b"x")) == 17  # 3DES would pad the message.
    key.encryptionAlgorithm = "des"
    with pytest.raises(SaslFailed, match="none of 3des, rc4"):
        Credentials.of_key(key)


def test_a_client_drops_the_handshake_only_where_hadoop_does() -> None:
    none = Token(b"", b"")
    assert credentials_for(DataPortSecurity(), 9866, TOKEN, None) is None
    assert credentials_for(AES, 1004, TOKEN, None) is None
    assert credentials_for(AES, 1004, TOKEN, KEY) == Credentials.of_key(KEY)
    assert credentials_for(AES, 9866, TOKEN, None) == Credentials.of_token(TOKEN, AES.levels)
    with pytest.raises(SaslFailed, match="gives no block tokens"):
        credentials_for(AES, 9866, none, None)
