"""The token operations of WebHDFS, and the token in a redirect."""

from __future__ import annotations

from typing import Any
from urllib.parse import parse_qs, urlsplit

from hdfsd.base.tokens import Token
from hdfsd.daemons.web.webhdfs.steps import Rpc, Surroundings
from hdfsd.protocol.security.tokens.encoding import from_url_string, to_proto, to_url_string
from hdfsd.protocol.wire.messages import Message, hdfs, security
from tests.unit.daemons.web.webhdfs.requests import ask

ISSUED = Token(b"id", b"password", "HDFS_DELEGATION_TOKEN")
REPLY = security.GetDelegationTokenResponseProto(token=to_proto(ISSUED))
NODE = hdfs.DatanodeIDProto(hostName="dn1", infoSecurePort=9865)
AROUND = Surroundings(
    "10.0.0.1", True, "ns", lambda *_: NODE, token_service="nn1:8020", needs_tokens=True
)


def run(line: str, *replies: Message) -> tuple[list[Any], Any]:
    """Returns the requests of an operation that gets these replies, and its result."""
    wanted = ask(line, AROUND)
    steps, requests = wanted.operation.steps(wanted.asked), []
    try:
        for reply in (None, *replies):
            call = steps.send(reply)
            assert isinstance(call, Rpc)
            requests.append(call.request)
    except StopIteration as end:
        return requests, end.value
    raise AssertionError(f"no reply is left for {requests[-1]}")


def test_a_new_token_has_the_kind_and_service_of_webhdfs_unless_others_are_asked_for() -> None:
    (request,), result = run("GET /?op=GETDELEGATIONTOKEN&user.name=ann", REPLY)
    assert request.renewer == "ann"
    token = from_url_string(result["Token"]["urlString"])
    assert token == Token(b"id", b"password", "SWEBHDFS delegation", "nn1:8020")
    (request,), result = run("GET /?op=GETDELEGATIONTOKEN&renewer=yarn&kind=K&service=S", REPLY)
    assert request.renewer == "yarn"
    assert from_url_string(result["Token"]["urlString"]) == Token(b"id", b"password", "K", "S")


def test_a_renewal_returns_the_expiry() -> None:
    reply = security.RenewDelegationTokenResponseProto(newExpiryTime=7)
    (request,), result = run(f"PUT /?op=RENEWDELEGATIONTOKEN&token={to_url_string(ISSUED)}", reply)
    assert (request.token, result) == (to_proto(ISSUED), {"long": 7})


def test_a_redirect_repeats_the_callers_token_or_has_a_new_one() -> None:
    requests, redirect = run("PUT /f?op=CREATE&delegation=given")
    assert (requests, parse_qs(urlsplit(redirect.url).query)["delegation"]) == ([], ["given"])
    _, redirect = run("PUT /f?op=CREATE", REPLY)
    (text,) = parse_qs(urlsplit(redirect.url).query)["delegation"]
    assert from_url_string(text).password == ISSUED.password
