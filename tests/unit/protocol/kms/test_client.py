"""Failover and limits of the client. tests/interop/security/test_kms.py has its contract."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from urllib.parse import urlsplit

import pytest

from hdfsd.base.errors import AccessControl, ConnectFailed, IOFault, OutcomeUnknown
from hdfsd.base.ports.http import HttpResponse
from hdfsd.base.ports.key_provider import KeyOptions, KmsUnreachable
from hdfsd.protocol.kms import messages
from hdfsd.protocol.kms.client import KmsClient
from tests.support.fakes.kms import MemoryKms, Reply

KEYS = "hadoop.security.kms.client."


def failing(
    keys: dict[str, str] | None = None, **results: HttpResponse | type[Exception]
) -> tuple[MemoryKms, KmsClient]:
    """Returns a KMS with the servers a, b and c, of which the named ones fail."""

    async def before(url: str) -> HttpResponse | None:
        result = results.get(urlsplit(url).hostname or "")
        if isinstance(result, type):
            raise result(f"{url}: it is down")
        return result

    kms = MemoryKms()
    kms.before = before
    settings = {f"{KEYS}failover.sleep.base.millis": "0", **(keys or {})}
    return kms, kms.client("root", "kms://http@a;b;c:1/kms", **settings)


def hosts(kms: MemoryKms) -> str:
    return "".join(urlsplit(url).hostname or "" for url in kms.urls)


def test_a_call_fails_over_and_the_next_one_stays() -> None:
    kms, client = failing(a=ConnectFailed, b=HttpResponse(503))
    assert asyncio.run(client.names()) == asyncio.run(client.acting_for("root").names()) == []
    assert hosts(kms) == "abcc"


@pytest.mark.parametrize(("retries", "tried"), [("", "abca"), ("0", "abc"), ("6", "abcabca")])
def test_retries_are_limited_and_the_error_shows_no_token(retries: str, tried: str) -> None:
    keys = {f"{KEYS}failover.max.retries": retries}
    kms, client = failing(keys, a=ConnectFailed, b=OutcomeUnknown, c=ConnectFailed)
    with pytest.raises(KmsUnreachable, match="http://b:1/kms/v1/: it is down") as raised:
        asyncio.run(client.renew_token("secret"))
    assert hosts(kms) == tried
    assert "secret" not in str(raised.value) + repr(client.with_token("secret"))


def test_a_change_is_repeated_only_if_it_was_not_sent() -> None:
    kms, client = failing(a=ConnectFailed, b=OutcomeUnknown)
    with pytest.raises(KmsUnreachable, match="may have been carried out"):
        asyncio.run(client.create("k", KeyOptions()))
    assert hosts(kms) == "ab"


def fault(text: str) -> HttpResponse:
    error = {"RemoteException": {"javaClassName": "java.io.IOException", "message": text}}
    return HttpResponse(500, body=json.dumps(error).encode())


def test_a_server_with_a_fault_of_its_own_is_passed_over() -> None:
    kms, client = failing(a=fault("no store"), b=HttpResponse(500, body=b"<html>"))
    assert (asyncio.run(client.names()), hosts(kms)) == ([], "abc")


def test_a_key_that_one_server_lacks_is_looked_for_at_the_others() -> None:
    kms, client = failing(a=HttpResponse(200, body=b"{ }"), c=ConnectFailed)
    assert (asyncio.run(client.metadata("k")), hosts(kms)) == (None, "abc")
    asyncio.run(kms.client("root", "kms://http@b:1/kms").create("k", KeyOptions()))
    assert asyncio.run(client.metadata("k")) is not None


def test_the_first_fault_is_raised_after_each_server_was_asked_once() -> None:
    kms, client = failing(a=fault("no store"), b=ConnectFailed, c=fault("no space"))
    with pytest.raises(IOFault, match="no store"):
        asyncio.run(client.names())
    assert hosts(kms) == "abc"


def test_a_key_that_exists_is_not_created_at_another_server() -> None:
    kms, client = failing(a=fault("Key k already exists in the store"))
    with pytest.raises(IOFault, match="already exists"):
        asyncio.run(client.create("k", KeyOptions()))
    assert hosts(kms) == "a"


def test_a_refusal_is_final() -> None:
    kms, client = failing(a=HttpResponse(401, body=b"<html>"))
    with pytest.raises(AccessControl, match=r"HTTP status \[401\]"):
        asyncio.run(client.names())
    assert hosts(kms) == "a"


def test_rolling_invalidates_every_server_that_answers() -> None:
    kms, client = failing({f"{KEYS}failover.max.retries": "0"}, b=ConnectFailed)
    asyncio.run(client.create("k", KeyOptions()))
    with pytest.raises(KmsUnreachable, match="k@1 was created, but"):
        asyncio.run(client.roll("k"))
    assert hosts(kms) == "aaabc"


@pytest.mark.parametrize("body", [b"", b"<html>", b"{}", b"[]", b'[{"iv": 1}]'])
def test_an_invalid_reply_is_an_error_of_the_server(body: bytes) -> None:
    _, client = failing(a=HttpResponse(200, body=body))
    with pytest.raises(IOFault, match="invalid reply from the KMS"):
        asyncio.run(client.generate("k"))


def test_an_endless_reply_is_cut_off(monkeypatch: pytest.MonkeyPatch) -> None:
    async def endless(self: Reply) -> AsyncIterator[bytes]:
        while True:
            yield bytes(1 << 20)

    monkeypatch.setattr(Reply, "chunks", endless)
    with pytest.raises(IOFault, match="the reply exceeds"):
        asyncio.run(MemoryKms().client().names())


def test_a_reply_that_trickles_has_a_time_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    async def trickling(self: Reply) -> AsyncIterator[bytes]:
        while True:
            yield b" "
            await asyncio.sleep(0.001)

    monkeypatch.setattr(Reply, "chunks", trickling)
    _, client = failing({f"{KEYS}timeout": "5ms"})
    with pytest.raises(KmsUnreachable, match="took more than 5 ms"):
        asyncio.run(client.names())


def test_many_keys_are_sent_in_batches(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(messages, "BATCH_MAX", 2)
    kms = MemoryKms()
    client = kms.client()
    asyncio.run(client.create("k", KeyOptions()))
    keys = asyncio.run(client.generate("k", 5))
    assert len(set(keys)) == 5
    assert asyncio.run(client.reencrypt(keys)) == keys
    assert len(kms.urls) == 1 + 3 + 3
