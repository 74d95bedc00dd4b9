from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.znode_acl import (
    CREATOR_ALL,
    Credential,
    ZnodeAclEntry,
    missing_right,
    needs_sasl,
    parse_acl,
    parse_auth,
    same_acl,
)


@pytest.mark.parametrize(
    ("text", "entries"),
    [
        ("world:anyone:rwcda", (ZnodeAclEntry("world", "anyone", 31),)),
        ("world:anyone:r", (ZnodeAclEntry("world", "anyone", 1),)),
        ("sasl:hdfs@REALM:cdrwa", (ZnodeAclEntry("sasl", "hdfs@REALM", 31),)),
        (
            "digest:hdfs:vlUvLnd8MlacsE80rDuu6ONESbM=:rwcda, world:anyone:r ,",
            (ZnodeAclEntry("digest", "hdfs:vlUvLnd8MlacsE80rDuu6ONESbM=", 31),)
            + (ZnodeAclEntry("world", "anyone", 1),),
        ),
        ("", CREATOR_ALL),
        (" , ", CREATOR_ALL),
        ("world:anyone:", (ZnodeAclEntry("world", "anyone", 0),)),
        ("world:anyone:rr", (ZnodeAclEntry("world", "anyone", 1),)),
    ],
)
def test_acl(text: str, entries: tuple[ZnodeAclEntry, ...]) -> None:
    assert parse_acl(text) == entries


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("world", "write scheme:id:permissions"),
        ("world:anyone", "write scheme:id:permissions"),
        ("world:anyone:rwx", "no permission 'x'"),
        ("world:anyone:r,bad", "'bad'"),
    ],
)
def test_acl_that_can_not_be_read(text: str, said: str) -> None:
    with pytest.raises(ConfigError, match=said):
        parse_acl(text)


def test_auth() -> None:
    assert parse_auth("") == ()
    assert parse_auth("digest:hdfs:secret, x:y") == (
        Credential("digest", "hdfs:secret"),
        Credential("x", "y"),
    )


def test_a_missing_right_names_the_key_to_correct() -> None:
    assert missing_right("a", "/ha", parse_acl("world:anyone:rwcd")).startswith(
        "the right 'a' (admin) on /ha is missing, and ha.zookeeper.acl gives it to no one: add 'a'"
    )
    assert "compare ha.zookeeper.acl and" in missing_right("a", "/ha", parse_acl("x:y:a"))


def test_a_bad_auth_is_named_without_the_secret() -> None:
    with pytest.raises(ConfigError, match="entry 2") as caught:
        parse_auth("digest:hdfs:secret,hunter2")
    assert "hunter2" not in str(caught.value)


def test_a_znode_has_the_wanted_acl_though_zookeeper_hides_its_digests() -> None:
    wanted = parse_acl("world:anyone:r,digest:hdfs:c2VjcmV0:rwcd")
    assert same_acl(reversed(wanted), wanted)
    assert same_acl(parse_acl("digest:hdfs:x:rwcd,world:anyone:r"), wanted)
    for other in ("world:anyone:r", "digest:hdfs:b3RoZXI=:rwcd,world:anyone:r"):
        assert not same_acl(parse_acl(other), wanted)
    assert not same_acl(parse_acl("digest:yarn:x:rwcd,world:anyone:r"), wanted)


def test_sasl_is_needed_if_nobody_else_may_create_znodes() -> None:
    assert needs_sasl(parse_acl("sasl:nn:cdrwa,world:anyone:r"))
    assert not needs_sasl(parse_acl("sasl:nn:cdrwa,digest:hdfs:abc:cdrwa"))
    assert not needs_sasl(parse_acl("world:anyone:cdrwa"))
