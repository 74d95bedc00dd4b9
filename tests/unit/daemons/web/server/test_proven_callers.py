"""The caller of a request in secure mode."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, IllegalArgument, InvalidToken
from hdfsd.base.ports.http import HttpRequest, Proof
from hdfsd.base.tokens import Token
from hdfsd.daemons.web.server.proven_callers import caller_with_token, token_text
from hdfsd.protocol.security.sasl import TokenOwner
from hdfsd.protocol.security.tokens.encoding import to_url_string

ALICE = Proof("alice@R", "alice")
TOKEN = Proof(token=to_url_string(Token(b"id", b"password")))
NO_BODY: Any = None


def described(proof: Proof | None, **query: str) -> str:
    request = HttpRequest("GET", "/", {"user.name": "hdfs", **query}, {}, NO_BODY, proof=proof)
    owner = TokenOwner(b"password", "bob@R", "oozie@R")
    return caller_with_token(request, lambda token: owner, lambda name: name[:-2]).described()


def test_only_the_proof_names_the_caller() -> None:
    assert described(ALICE) == described(ALICE, doas="alice") == "alice (auth:KERBEROS)"
    assert described(ALICE, doAs="bob") == "bob (auth:PROXY) via alice (auth:KERBEROS)"
    assert described(TOKEN) == "bob@R (auth:TOKEN) via oozie@R (auth:TOKEN)"


@pytest.mark.parametrize(
    ("proof", "doas", "error"),
    [
        (None, "", AccessControl),
        (Proof(), "", AccessControl),
        (TOKEN, "hdfs", AccessControl),
        (Proof(token="x"), "", InvalidToken),
        (ALICE, "a\nb", IllegalArgument),
    ],
)
def test_refusals(proof: Proof | None, doas: str, error: type[Exception]) -> None:
    with pytest.raises(error):
        described(proof, doas=doas)


def test_a_token_is_in_a_header_or_parameter_and_in_no_repr() -> None:
    headers = {"x-hadoop-delegation-token": "SECRET1"}
    request = HttpRequest("GET", "/", {"Delegation": "SECRET2"}, headers, NO_BODY, proof=TOKEN)
    assert token_text(request) == "SECRET1"
    assert token_text(HttpRequest("GET", "/", request.query, {}, NO_BODY)) == "SECRET2"
    assert "SECRET" not in repr(request)
    assert TOKEN.token not in repr(TOKEN)
