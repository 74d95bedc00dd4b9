from __future__ import annotations

import json

import pytest

from hdfsd.base.errors import AuthorizationFailed, IllegalArgument
from hdfsd.base.ports.key_provider import EncryptedKey, KeyMetadata, KeyOptions, KeyVersion
from hdfsd.protocol.kms import messages

KEY = EncryptedKey("k", "k@3", b"\xfb\xff" * 8, bytes(range(16)))


def test_values_survive_their_json() -> None:
    metadata = KeyMetadata(description="é", attributes={"a": "b"}, created_ms=5, versions=2)
    assert messages.metadata_of(messages.metadata_json("k", metadata)) == metadata
    assert messages.encrypted_keys_of("k", [messages.encrypted_json(KEY)]) == [KEY]
    assert messages.single_of("k@3", messages.single_json(KEY)) == KEY
    for version in (KeyVersion("k", "k@0", b"abc"), KeyVersion("k", "k@0", None)):
        assert messages.version_of(messages.version_json(version)) == version


@pytest.mark.parametrize("text", ["+/8=", "-_8", "+/8=\r\n"])
def test_both_alphabets_of_base64_are_read(text: str) -> None:
    assert messages.decoded(text, "iv") == b"\xfb\xff"


@pytest.mark.parametrize("text", ["a", "a*bc", "ééé"])
def test_other_text_is_not_base64(text: str) -> None:
    with pytest.raises(IllegalArgument, match="'iv' is not base64"):
        messages.decoded(text, "iv")


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (b"\xff", "not JSON"),
        (b"[" * 100_000, "not JSON"),
        (b"[]", "the body must be an object"),
        (b'{"length": "128"}', "'length' must be a whole number"),
        (b'{"length": true}', "'length' must be a whole number"),
        (b'{"attributes": {"a": 1}}', "an attribute must be a string"),
        (b'{"description": "\\ud800"}', "not valid Unicode"),
    ],
    ids=range(7),
)
def test_a_malformed_message_names_its_fault(content: bytes, cause: str) -> None:
    with pytest.raises(IllegalArgument, match=cause):
        messages.options_of(messages.parsed(content), KeyOptions())


@pytest.mark.parametrize(
    ("changes", "cause"),
    [
        ({"iv": None}, "'iv' cannot be null"),
        ({"iv": 7}, "'iv' must be a string"),
        ({"iv": "*"}, "'iv' is not base64"),
        ({"iv": "\ud800"}, "'iv' is not valid Unicode"),
        ({"versionName": ["k@3"]}, "'versionName' must be a string"),
        ({"versionName": "\ud800"}, "'versionName' is not valid Unicode"),
        ({"encryptedKeyVersion": "EEK"}, "'encryptedKeyVersion' must be an object"),
        ({"encryptedKeyVersion": {"versionName": "EEK"}}, "'material' cannot be null"),
        ({"encryptedKeyVersion": {"versionName": "EK", "material": ""}}, "but found 'EK'"),
    ],
    ids=range(9),
)
def test_a_malformed_encrypted_key_names_its_fault(changes: dict[str, object], cause: str) -> None:
    with pytest.raises(IllegalArgument, match=cause):
        messages.encrypted_keys_of("k", [messages.encrypted_json(KEY) | changes])


def test_the_version_of_an_encrypted_key_need_not_be_ascii() -> None:
    message = messages.encrypted_json(KEY) | {"versionName": "é@0"}
    assert [key.version_name for key in messages.encrypted_keys_of("é", [message])] == ["é@0"]


def test_errors_keep_their_class() -> None:
    fault = messages.fault_of(json.dumps(messages.fault_json(AuthorizationFailed("no"))).encode())
    assert isinstance(fault, AuthorizationFailed)
    assert fault.message == "no"
    assert messages.fault_of(b"<html>") is None


def test_secrets_stay_out_of_a_repr() -> None:
    assert repr(KEY) == "EncryptedKey(name='k', version_name='k@3')"
    assert "secret" not in repr(KeyVersion("k", "k@0", b"secret"))
