"""Core. The operations of WebHDFS that get, renew and cancel delegation tokens.

Source: Hadoop's NamenodeWebHdfsMethods.
"""

from __future__ import annotations

from collections.abc import Generator, Mapping
from dataclasses import replace
from typing import Any

from hdfsd.base.errors import IllegalArgument
from hdfsd.daemons.web.webhdfs.steps import Asked, Operation, Rpc, Steps, changes, reads
from hdfsd.protocol.security.tokens.encoding import (
    SWEBHDFS_KIND,
    WEBHDFS_KIND,
    from_proto,
    from_url_string,
    to_proto,
    to_url_string,
)
from hdfsd.protocol.wire.messages import security


def new_token(asked: Asked) -> Generator[Rpc, Any, str | None]:
    """Returns a new token of the caller for a URL, or None from a NameNode without security."""
    renewer = asked.values.get("renewer") or asked.user
    response = yield Rpc(
        "getDelegationToken", security.GetDelegationTokenRequestProto(renewer=renewer)
    )
    if not response.HasField("token"):
        return None
    token, around = from_proto(response.token), asked.surroundings
    kind = SWEBHDFS_KIND if around is not None and around.secure else WEBHDFS_KIND
    service = token.service if around is None else around.token_service
    kind, service = asked.values.get("kind") or kind, asked.values.get("service") or service
    return to_url_string(replace(token, kind=kind, service=service))


def _get(asked: Asked) -> Steps:
    if asked.values["delegation"] is not None:
        raise IllegalArgument("delegation parameter is not null.")
    text = yield from new_token(asked)
    return {"Token": None if text is None else {"urlString": text}}


def _given(asked: Asked) -> security.TokenProto:
    return to_proto(from_url_string(asked.values["token"]))


TOKEN_READS: Mapping[str, Operation] = {"GETDELEGATIONTOKEN": Operation(_get)}
TOKEN_PUTS: Mapping[str, Operation] = {
    "RENEWDELEGATIONTOKEN": reads(
        "renewDelegationToken",
        lambda asked: security.RenewDelegationTokenRequestProto(token=_given(asked)),
        lambda response, asked: {"long": response.newExpiryTime},
        "token",
    ),
    "CANCELDELEGATIONTOKEN": changes(
        "cancelDelegationToken",
        lambda asked: security.CancelDelegationTokenRequestProto(token=_given(asked)),
        "token",
    ),
}
