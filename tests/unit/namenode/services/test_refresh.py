"""Identifiers of RefreshRegistry calls that a NameNode supports, for superusers only."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import AccessControl, AuthorizationFailed, ConfigError, IOFault
from hdfsd.base.ids import TxId
from hdfsd.namenode.services.refresh import AuthorizationPolicyService, RefreshService
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.access.service_authorization import ServiceAuthorization
from hdfsd.protocol.rpc.access.service_policy import ServiceRule
from hdfsd.protocol.wire.extension_ids import CATCH_UP, UNKNOWN_EXTENSION
from hdfsd.protocol.wire.messages import generic_refresh, refresh_authorization_policy
from hdfsd.protocol.wire.services import (
    GENERIC_REFRESH_PROTOCOL,
    REFRESH_AUTHORIZATION_POLICY_PROTOCOL,
)
from tests.support.fakes.small_namenode import HandlerRig, call


class Life:
    def __init__(self) -> None:
        self.caught_up = 0

    async def catch_up(self) -> TxId:
        self.caught_up += 1
        return TxId(4711)


def ask(life: Life, word: str, user: str = "hdfs") -> tuple[int, str]:
    service = RefreshService(HandlerRig(active=False).context, life)  # type: ignore[arg-type]
    request = generic_refresh.GenericRefreshRequestProto(identifier=word)
    about = call("refresh", user, protocol=GENERIC_REFRESH_PROTOCOL)
    (answer,) = asyncio.run(service.refresh(request, about)).responses
    return answer.exitStatus, answer.userMessage


def test_words() -> None:
    life = Life()
    assert ask(life, CATCH_UP) == (0, "4711")
    assert life.caught_up == 1
    status, text = ask(life, "RefreshEverything")
    assert status == UNKNOWN_EXTENSION
    assert CATCH_UP in text
    with pytest.raises(AccessControl, match="Superuser privilege is required"):
        ask(life, CATCH_UP, "eve")
    assert life.caught_up == 1


def refresh_service_acl(impersonation: Impersonation) -> None:
    request = refresh_authorization_policy.RefreshServiceAclRequestProto()
    about = call("refreshServiceAcl", protocol=REFRESH_AUTHORIZATION_POLICY_PROTOCOL)
    asyncio.run(AuthorizationPolicyService(impersonation).refresh_service_acl(request, about))


def test_service_level_authorization_is_refreshed() -> None:
    with pytest.raises(AuthorizationFailed) as caught:
        refresh_service_acl(Impersonation())
    assert caught.value.message == "Service Level Authorization not enabled!"
    reads = 0

    def read_rules() -> dict[str, ServiceRule]:
        nonlocal reads
        reads += 1
        if reads == 3:
            raise ConfigError("hadoop-policy.xml:3: no end")
        return {}

    impersonation = Impersonation(services=ServiceAuthorization(read_rules))
    refresh_service_acl(impersonation)
    assert reads == 2
    with pytest.raises(IOFault, match="the former rules"):
        refresh_service_acl(impersonation)
