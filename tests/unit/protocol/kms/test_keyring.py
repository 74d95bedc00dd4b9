from __future__ import annotations

import secrets
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.base.ports.key_provider import KeyMetadata, KeyOptions, KeyVersion
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.security.keystores.jceks import BadStore
from tests.support.deep_trees import lines_of

HADOOPS = (Path(__file__).parents[3] / "golden/data/keystores/kms.jceks").read_bytes()
EMPTY, PLAIN = Keyring("here", "none"), KeyOptions()


def created(keys: Keyring, name: str, options: KeyOptions = PLAIN) -> Keyring:
    return keys.created(name, options, None, secrets.token_bytes, 5)


def test_hadoops_store_is_read_and_kept() -> None:
    keys = EMPTY.loaded(HADOOPS)
    assert keys.metadata("k") == KeyMetadata(
        description="d",
        attributes={"a": "b", "key.acl.name": "k"},
        created_ms=1798310652079,
        versions=1,
    )
    material = bytes.fromhex("4163202be912553c1d0a530db627e82e")
    assert keys.current("k") == KeyVersion("k", "k@0", material)
    assert keys.content == HADOOPS


def test_keys_survive_their_file_only_in_sealed_form() -> None:
    name, material = "é \N{KEY}", b"0123456789abcdef" * 2
    keys = created(Keyring("here", "pw"), name, KeyOptions(bits=256, description="x" * 3000))
    keys = keys.rolled(name, material, secrets.token_bytes, 6)
    again = Keyring("here", "pw").loaded(keys.content)
    assert again.names == [name]
    assert again.metadata(name) == keys.metadata(name)
    assert again.versions(name) == [keys.versions(name)[0], KeyVersion(name, f"{name}@1", material)]
    assert material not in keys.content
    assert "pw" not in repr(keys)
    with pytest.raises(BadStore, match="password is wrong"):
        EMPTY.loaded(keys.content)


def test_deleting_removes_every_version_of_one_key() -> None:
    keys = created(created(EMPTY, "a"), "ab").rolled("a", None, secrets.token_bytes, 6)
    assert set(keys.without("A").entries) == {"ab", "ab@0"}
    assert keys.names == ["a", "ab"]


def test_metadata_and_versions_are_not_confused() -> None:
    keys = created(EMPTY, "a")
    assert keys.version("a") is None
    assert keys.metadata("a@0") is None


def test_a_stored_version_is_never_overwritten() -> None:
    keys = created(EMPTY, "a")
    with pytest.raises(IOFault, match="Key a@0 already exists"):
        created(replace(keys, entries={"a@0": keys.entries["a@0"]}), "a")


@pytest.mark.parametrize("name", ["A", "a@1", "a/b", "..", "a\nb", "a" * 256], ids=range(6))
def test_names_that_could_not_be_used_are_refused(name: str) -> None:
    with pytest.raises(IllegalArgument, match="key name"):
        created(EMPTY, name)


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        (KeyOptions(bits=100), "Wrong keysize"),
        (KeyOptions(cipher="SM4/CTR/NoPadding"), "not supported"),
        (KeyOptions(description="x" * 70_000), "exceed"),
    ],
)
def test_unusable_options_are_refused(options: KeyOptions, cause: str) -> None:
    with pytest.raises(IllegalArgument, match=cause):
        created(EMPTY, "a", options)


def test_a_reload_parses_only_the_changed_entries() -> None:
    keys = created(EMPTY, "k")
    keys = replace(keys, entries=keys.entries | {f"o@{n}": keys.entries["k@0"] for n in range(50)})
    rolled = keys.rolled("k", None, secrets.token_bytes, 6)
    assert keys.loaded(rolled.content).entries == rolled.entries
    assert lines_of(keys.loaded, rolled.content) < lines_of(EMPTY.loaded, rolled.content) / 4


def test_after_a_restore_only_given_material_takes_the_name_of_a_lost_version() -> None:
    keys = replace(created(EMPTY, "k"), first_version=60_000_000)
    for material in (bytes(16), None, None):
        keys = keys.rolled("k", material, secrets.token_bytes, 6)
    names = ["k@0", "k@1", "k@60000000", "k@60000001"]
    assert keys.versions("k") == list(map(keys.version, names))
    assert keys.current("k") == keys.version(names[-1])
    assert sorted(created(keys.without("k"), "new").entries) == ["new", "new@60000000"]
