"""DIGEST-MD5 with the examples of RFC 2831, section 4."""

from __future__ import annotations

import pytest

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.errors import SaslFailed
from hdfsd.protocol.security.mechanisms.digest_md5 import (
    RPC,
    DigestClient,
    DigestServer,
    Service,
    directives,
)

HOST = b"elwood.innosoft.com"
EXAMPLES = {
    b"imap": (
        *(b"OA6MG9tEQGm2hh", b"OA6MHXh6VqTrRk"),
        *(b"d388dad90d4bbd760a152321f2143af7", b"ea40f60335c427b5527b84dbabcdfffd"),
    ),
    b"acap": (
        *(b"OA9BSXrbuRhWay", b"OA9BSuZWMSpW8m"),
        *(b"6084c6db3fede7352c551284490fd0fc", b"2f0b3d7c3c2e486600ef710726aa2eae"),
    ),
}
"""The nonce, cnonce, response and rspauth of each service."""
PLAIN = [Protection.AUTHENTICATION]


def pair(
    levels: list[Protection], password: bytes = b"secret"
) -> tuple[DigestServer, DigestClient]:
    server = DigestServer(RPC, levels, b"nonce", {b"chris": b"secret"}.__getitem__)
    return server, DigestClient(RPC, Protection, b"cnonce", b"chris", password)


@pytest.mark.parametrize("name", EXAMPLES)
def test_the_examples_of_the_rfc(name: bytes) -> None:
    nonce, cnonce, response, rspauth = EXAMPLES[name]
    service = Service(HOST, b"%s/%s" % (name, HOST), "key")
    challenge = b'realm="%s",nonce="%s",qop="auth",algorithm=md5-sess,charset=utf-8' % (HOST, nonce)
    sent = (
        b'charset=utf-8,username="chris",realm="%s",nonce="%s",nc=00000001,cnonce="%s",'
        b'digest-uri="%s",response=%s,qop=auth' % (HOST, nonce, cnonce, service.uri, response)
    )
    server = DigestServer(service, PLAIN, nonce, lambda user: b"secret")
    assert directives(server.challenge()) == directives(challenge)
    assert server.step(sent) == b"rspauth=" + rspauth
    client = DigestClient(service, PLAIN, cnonce, b"chris", b"secret")
    assert directives(client.step(challenge)) == directives(sent)
    client.step(b"rspauth=" + rspauth)
    assert client.protection is server.protection is Protection.AUTHENTICATION


@pytest.mark.parametrize("level", [Protection.INTEGRITY, Protection.PRIVACY])
def test_both_ends_get_the_same_layer(level: Protection) -> None:
    server, client = pair([Protection.AUTHENTICATION, level])
    client.step(server.step(client.step(server.challenge())))
    assert server.layer is not None
    assert client.layer is not None
    wrapped = client.layer.wrap(b"a file name")
    assert (b"file" in wrapped) == (level is Protection.INTEGRITY)
    assert server.layer.unwrap(wrapped) == b"a file name"


@pytest.mark.parametrize(
    ("old", "new", "refusal"),
    [
        (b"qop=auth-conf", b"qop=auth", "No common protection layer"),
        (b'cipher="3des"', b'cipher="rc4-40"', "cipher must be one of 3des, rc4"),
        (b'nonce="nonce"', b'nonce="older"', "wrong nonce"),
        (b"nc=00000001", b"nc=00000002", "wrong nc"),
        (b'"/default"', b'"hdfs/0"', "wrong digest-uri"),
        (b'"cnonce"', b'"other"', "Mismatched response"),
        (b"charset=utf-8", b'authzid="hdfs"', "can't authenticate as another one"),
        (b"charset=utf-8", b'username="hdfs"', "malformed"),
        (b'username="chris",', b"", "has no username"),
        (b"charset=utf-8", b'charset="', "malformed"),
        (b"utf-8", b"8" * 20_000, "more than 16384 bytes"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_an_altered_response_is_refused(old: bytes, new: bytes, refusal: str) -> None:
    server, client = pair([Protection.PRIVACY])
    with pytest.raises(SaslFailed, match=refusal):
        server.step(client.step(server.challenge()).replace(old, new))
    assert server.protection is None


def test_each_end_must_know_the_password() -> None:
    server, client = pair(PLAIN, b"guessed")
    with pytest.raises(SaslFailed, match="Mismatched response"):
        server.step(client.step(server.challenge()))
    with pytest.raises(SaslFailed, match="the server does not know the password"):
        client.step(b"rspauth=" + b"0" * 32)


def test_spaces_letter_case_and_quoted_pairs_are_understood() -> None:
    assert directives(b' A = 1 ,, b="x, \\"y\\"" , c=,') == {b"a": b"1", b"b": b'x, "y"', b"c": b""}


def test_both_ends_say_that_their_machine_forbids_md5(monkeypatch: pytest.MonkeyPatch) -> None:
    def forbidden(data: bytes) -> None:
        raise ValueError("[digital envelope routines] unsupported")

    server, client = pair(PLAIN)
    response = client.step(server.challenge())
    monkeypatch.setattr("hashlib.md5", forbidden)
    with pytest.raises(SaslFailed, match="forbids MD5"):
        server.step(response)
    with pytest.raises(SaslFailed, match="forbids MD5"):
        pair(PLAIN)[1].step(server.challenge())
