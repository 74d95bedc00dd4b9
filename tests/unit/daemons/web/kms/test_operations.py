"""Every operation is refused without a user, without its right, and without its use of the key."""

from __future__ import annotations

import asyncio
import json
import secrets
from collections.abc import AsyncIterator
from typing import Any

import pytest

from hdfsd.base.ports.key_provider import KeyOptions
from hdfsd.daemons.web.kms.acls import Use
from hdfsd.daemons.web.kms.api import REQUEST_BYTES_MAX
from hdfsd.daemons.web.kms.operations import OPERATIONS
from hdfsd.protocol.kms.keyring import Keyring
from tests.support.fakes.kms import MemoryKms
from tests.support.real.kms import OPEN_KEYS

KEYS = Keyring("here", "none").created("k", KeyOptions(), None, secrets.token_bytes, 0)
ONE = {"name": "k", "iv": "A" * 22, "material": "A" * 22}
BATCH = [
    {"versionName": "k@0", "iv": "A" * 22, "encryptedKeyVersion": ONE | {"versionName": "EEK"}}
]
REQUESTS: dict[str, tuple[str, str, object, str, Use | None]] = {
    "CREATE_KEY": ("POST", "keys", {"name": "new"}, "CREATE", Use.MANAGEMENT),
    "ROLL_NEW_VERSION": ("POST", "key/k", {}, "ROLLOVER", Use.MANAGEMENT),
    "DELETE_KEY": ("DELETE", "key/k", None, "DELETE", Use.MANAGEMENT),
    "INVALIDATE_CACHE": ("POST", "key/k/_invalidatecache", None, "ROLLOVER", Use.MANAGEMENT),
    "GET_KEYS": ("GET", "keys/names", None, "GET_KEYS", None),
    "GET_KEYS_METADATA": ("GET", "keys/metadata?key=no&key=k", None, "GET_METADATA", Use.READ),
    "GET_METADATA": ("GET", "key/k/_metadata", None, "GET_METADATA", Use.READ),
    "GET_CURRENT_KEY": ("GET", "key/k/_currentversion", None, "GET", Use.READ),
    "GET_KEY_VERSIONS": ("GET", "key/k/_versions", None, "GET", Use.READ),
    "GET_KEY_VERSION": ("GET", "keyversion/k@0", None, "GET", Use.READ),
    "GENERATE_EEK": ("GET", "key/k/_eek?eek_op=generate", None, "GENERATE_EEK", Use.GENERATE_EEK),
    "DECRYPT_EEK": (
        *("POST", "keyversion/k@0/_eek?eek_op=decrypt", ONE),
        *("DECRYPT_EEK", Use.DECRYPT_EEK),
    ),
    "REENCRYPT_EEK": (
        *("POST", "keyversion/k@0/_eek?eek_op=reencrypt", ONE),
        *("GENERATE_EEK", Use.GENERATE_EEK),
    ),
    "REENCRYPT_EEK_BATCH": (
        *("POST", "key/k/_reencryptbatch", BATCH),
        *("GENERATE_EEK", Use.GENERATE_EEK),
    ),
}


def kms_with(rules: dict[str, str], site: dict[str, str] | None = None) -> MemoryKms:
    kms = MemoryKms(site, OPEN_KEYS | rules)
    kms.keys = KEYS
    return kms


def ask(
    kms: MemoryKms, method: str, target: str, body: object = None, user: str = "alice"
) -> tuple[int, Any]:
    async def content() -> AsyncIterator[bytes]:
        yield b"" if body is None else json.dumps(body).encode()

    url = f"http://kms/kms/v1/{target}{'&' if '?' in target else '?'}user.name={user}"
    reply = asyncio.run(kms.request(method, url, body=content()))
    return reply.status, json.loads(reply.content) if reply.content.startswith(b"{") else None


@pytest.mark.parametrize("name", OPERATIONS)
def test_access_is_checked(name: str) -> None:
    method, target, body, right, use = REQUESTS[name]
    rules = {f"hadoop.kms.blacklist.{right}": " banned", f"default.key.acl.{use}": "alice,bob"}
    kms = kms_with(rules)
    kms.groups["bob"] = ("banned",)
    assert ask(kms, method, target, body, "")[0] == 401
    status, refusal = ask(kms, method, target, body, "bob")
    assert status == 403
    assert f"User:bob not allowed to do '{name}'" in refusal["RemoteException"]["message"]
    assert ask(kms, method, target, body, "carol")[0] == (403 if use else 200)
    assert kms.keys is KEYS
    assert ask(kms, method, target, body)[0] in (200, 201)


@pytest.mark.parametrize("target", ["key/K/_currentversion", "key/K/_versions", "keyversion/K@0"])
def test_another_letter_case_selects_no_other_rules(target: str) -> None:
    assert ask(kms_with({"key.acl.k.ALL": "bob"}), "GET", target)[0] == 403


def test_material_is_given_and_seen_only_with_its_rights() -> None:
    kms = kms_with({"hadoop.kms.acl.SET_KEY_MATERIAL": "bob", "hadoop.kms.acl.GET": "bob"})
    assert ask(kms, "POST", "keys", ONE | {"name": "new"})[0] == 403
    assert ask(kms, "POST", "key/k", ONE)[0] == 403
    assert ask(kms, "POST", "key/k", {})[1]["material"] is None
    assert ask(kms, "POST", "key/k", ONE, "bob")[1]["material"] == ONE["material"]


def test_an_attribute_chooses_the_rules_of_a_key() -> None:
    kms = kms_with({"key.acl.team.ALL": "bob"})
    body = {"name": "new", "attributes": {"key.acl.name": "team"}}
    assert ask(kms, "POST", "keys", body)[0] == 403
    assert ask(kms, "POST", "keys", body, "bob")[0] == 201
    assert ask(kms, "GET", "key/new")[0] == 403


def test_the_rules_of_keys_can_be_turned_off() -> None:
    kms = kms_with({"key.acl.k.ALL": "bob"}, {"hadoop.kms.key.authorization.enable": "false"})
    assert ask(kms, "GET", "key/k")[1]["name"] == "k"


@pytest.mark.parametrize(
    ("method", "target", "body", "status"),
    [
        ("GET", "key/k/_eek?eek_op=generate&num_keys=10001", None, 400),
        ("GET", "key/k/_eek?eek_op=generate&num_keys=-1", None, 400),
        ("GET", "key/k/_eek?eek_op=decrypt", None, 400),
        ("POST", "keyversion/k@0/_eek?eek_op=decrypt", ONE | {"iv": "AA"}, 400),
        ("POST", "keyversion/k/_eek?eek_op=decrypt", ONE, 400),
        ("POST", "keys", [], 400),
        ("POST", "keys", {"name": "x", "padding": " " * REQUEST_BYTES_MAX}, 400),
        ("PUT", "keys", None, 404),
        ("GET", "nothing", None, 404),
    ],
)
def test_bad_requests_are_refused(method: str, target: str, body: object, status: int) -> None:
    answered, error = ask(kms_with({}), method, target, body)
    assert (answered, error["RemoteException"]["exception"]) == (status, "IllegalArgumentException")


def test_only_the_key_that_encrypted_a_file_key_opens_it() -> None:
    kms = kms_with({})
    url = "http://kms/kms/v1/key/k/_eek?eek_op=generate&user.name=alice"
    (made,) = json.loads(asyncio.run(kms.request("GET", url)).content)
    body = {"name": "k", "iv": made["iv"], "material": made["encryptedKeyVersion"]["material"]}
    file_key = ask(kms, "POST", "keyversion/k@0/_eek?eek_op=decrypt", body)[1]["material"]
    ask(kms, "POST", "key/k", {})
    newer = ask(kms, "POST", "keyversion/k@0/_eek?eek_op=reencrypt", body)[1]
    moved = body | {"material": newer["encryptedKeyVersion"]["material"]}
    assert ask(kms, "POST", "keyversion/k@1/_eek?eek_op=decrypt", moved)[1]["material"] == file_key

    ask(kms, "DELETE", "key/k")
    refusal = ask(kms, "POST", "keyversion/k@0/_eek?eek_op=decrypt", body)[1]
    assert "not found in the key store" in refusal["RemoteException"]["message"]
    ask(kms, "POST", "keys", {"name": "k"})
    for operation in ("decrypt", "reencrypt"):
        refusal = ask(kms, "POST", f"keyversion/k@0/_eek?eek_op={operation}", body)[1]
        assert "is not the one that encrypted" in refusal["RemoteException"]["message"]
