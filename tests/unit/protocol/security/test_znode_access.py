from __future__ import annotations

import pytest

from hdfsd.base.ports.znode_acl import parse_acl
from hdfsd.protocol.security.kerberos.names import PrincipalName
from hdfsd.protocol.security.znode_access import OPEN, identities_of, is_closed, next_acl

BOTH = {"a": "nn/one", "b": "nn/two"}
CLOSED = frozenset(parse_acl("world:anyone:r,sasl:nn/one:cdrwa,sasl:nn/two:cdrwa"))


@pytest.mark.parametrize(
    ("seen", "peer", "other"),
    [
        ("nn", "nn", "nn3"),
        ("hdfs", "hdfs", "nn3"),
        ("nn@R", "nn@R", "nn3@R"),
        ("nn/one@R", "nn/two@R", "nn3/three@R"),
    ],
)
def test_peers_get_the_form_of_the_own_identity(seen: str, peer: str, other: str) -> None:
    texts = {"a": "nn/one@R", "b": "nn/two@R", "c": "nn3/three@R"}
    principals = {node: PrincipalName.parse(text) for node, text in texts.items()}
    assert identities_of(principals, "a", seen) == {"a": seen, "b": peer, "c": other}


def test_open_znodes_wait_for_the_expected_login_of_every_owner() -> None:
    assert next_acl(OPEN, BOTH, {("a", "nn/one")}, is_new=False) == OPEN
    assert next_acl(OPEN, BOTH, {("a", "nn/one"), ("b", "eve")}, is_new=False) == OPEN
    assert next_acl(OPEN, BOTH, {*BOTH.items(), ("b", "eve")}, is_new=False) == CLOSED
    assert next_acl(OPEN, BOTH, (), is_new=True) == CLOSED


def test_closed_znodes_admit_a_new_owner_and_keep_the_others() -> None:
    grown = next_acl(CLOSED, {"a": "nn/one", "c": "nn/three"}, (), is_new=False)
    assert grown == CLOSED | {*parse_acl("sasl:nn/three:cdrwa")}
    assert is_closed(grown)


@pytest.mark.parametrize("text", ["sasl:nn:cdrwa", "world:anyone:r", "world:anyone:r,ip:::1:cdrwa"])
def test_an_operators_acl_stays(text: str) -> None:
    acl = frozenset(parse_acl(text))
    assert next_acl(acl, BOTH, set(BOTH.items()), is_new=True) == acl
