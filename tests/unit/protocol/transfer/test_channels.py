"""The bytes of protected data connections, compared with those of the ciphers themselves."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from hdfsd.base.errors import LinkError, PeerError
from hdfsd.base.ids import Address
from hdfsd.protocol.security.mechanisms.digest_layers import DigestLayer
from hdfsd.protocol.transfer.channels import FRAME_BYTES_MAX
from hdfsd.protocol.transfer.handshake import AesKeys
from hdfsd.protocol.transfer.stream import BUFFER_BYTES, Stream

KEYS = AesKeys(b"s" * 16, b"\0" * 8 + b"\xff" * 8, b"r" * 16, b"i" * 16)
DATA = os.urandom(BUFFER_BYTES + 12_345)
Ends = tuple[Stream, Stream]


@pytest.fixture
def ends() -> Iterator[Ends]:
    """The stream that a test protects, and the other end, which stays plain."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        near = Stream.connect(Address(*listener.getsockname()), timeout_ms=60_000)
        far = Stream(listener.accept()[0], "far", 60_000)
    yield near, far
    near.close()
    far.close()


def ctr(key: bytes, iv: bytes, data: bytes) -> bytes:
    return Cipher(algorithms.AES(key), modes.CTR(iv)).encryptor().update(data)


def frame(token: bytes) -> bytes:
    return len(token).to_bytes(4, "big") + token


def passed(sender: Stream, parts: list[bytes], receiver: Stream, count: int) -> bytes:
    with ThreadPoolExecutor(1) as threads:
        taking = threads.submit(receiver.take, count)
        for part in parts:
            sender.send(part)
        return taking.result()


def test_aes_is_one_stream_in_each_direction(ends: Ends) -> None:
    near, far = ends
    near.protect(KEYS)
    sent = passed(near, [DATA[:5], DATA[5:]], far, len(DATA))
    assert sent == ctr(KEYS.send_key, KEYS.send_iv, DATA)
    assert passed(far, [ctr(KEYS.receive_key, KEYS.receive_iv, DATA)], near, len(DATA)) == DATA
    near.close()
    with pytest.raises(LinkError):
        near.send(b"late")


def test_a_frame_may_be_empty_or_larger_than_the_buffer(ends: Ends) -> None:
    near, far = ends
    near.protect(DigestLayer(b"key", "rc4", is_client=True))
    layer = DigestLayer(b"key", "rc4", is_client=False)
    frames = [frame(layer.wrap(data)) for data in (b"a", b"", DATA)]
    assert passed(far, frames, near, 2) == b"a" + DATA[:1]
    assert near.take(len(DATA) - 1) == DATA[1:]


@pytest.mark.parametrize(
    ("sent", "reason"),
    [(frame(bytes(30)), "was altered"), ((FRAME_BYTES_MAX + 1).to_bytes(4, "big"), "exceeds")],
)
def test_a_bad_frame_is_refused(ends: Ends, sent: bytes, reason: str) -> None:
    near, far = ends
    near.protect(DigestLayer(b"key", None, is_client=True))
    far.send(sent)
    with pytest.raises(PeerError, match=reason):
        near.take(1)


def test_bytes_that_came_with_the_handshake_are_not_taken_for_protected_ones(ends: Ends) -> None:
    near, far = ends
    far.send(b"ab")
    near.take(1)
    with pytest.raises(PeerError, match="unprotected bytes"):
        near.protect(KEYS)
