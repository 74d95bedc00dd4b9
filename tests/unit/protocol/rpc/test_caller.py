"""Callers whose name was proven."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import AccessControl
from hdfsd.protocol.rpc.caller import Caller, proven_caller
from hdfsd.protocol.security.kerberos.names import NoMatchingRule
from hdfsd.protocol.security.sasl import AuthMethod, Identity
from tests.support.fakes.kerberos import FakeLogin

BOB = Identity(AuthMethod.KERBEROS, "bob@TEST")
TOKEN = Identity(AuthMethod.TOKEN, "alice", "bob@TEST")


def caller(identity: Identity, wanted: str) -> Caller:
    return proven_caller(identity, wanted, FakeLogin().short_name, "10.0.0.1")


@pytest.mark.parametrize(
    ("identity", "wanted", "users", "described"),
    [
        (BOB, "", ("bob", None), "bob@TEST (auth:KERBEROS)"),
        (BOB, "bob@TEST", ("bob", None), "bob@TEST (auth:KERBEROS)"),
        (BOB, "bob", ("bob", None), "bob@TEST (auth:KERBEROS)"),
        (BOB, "alice", ("alice", "bob"), "alice (auth:PROXY) via bob@TEST (auth:KERBEROS)"),
        (TOKEN, "", ("alice", "bob"), "alice (auth:TOKEN) via bob@TEST (auth:TOKEN)"),
    ],
)
def test_names(
    identity: Identity, wanted: str, users: tuple[str, str | None], described: str
) -> None:
    found = caller(identity, wanted)
    assert ((found.user, found.real_user), found.described()) == (users, described)


def test_the_holder_of_a_token_can_act_for_nobody() -> None:
    with pytest.raises(AccessControl, match="doesn't match what the client claims to be"):
        caller(TOKEN, "hdfs")


def test_a_principal_of_a_foreign_realm_is_not_the_local_user() -> None:
    with pytest.raises(NoMatchingRule):
        caller(Identity(AuthMethod.KERBEROS, "hdfs@OTHER"), "hdfs")
