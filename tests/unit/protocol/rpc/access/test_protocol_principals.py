"""The principals at both ends of the protocols."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.errors import AuthorizationFailed, KerberosFailed
from hdfsd.protocol.rpc.access.protocol_principals import require_allowed, server_principal
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.kerberos.names import PrincipalName
from hdfsd.protocol.security.sasl import AuthMethod, Identity
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    DATANODE_PROTOCOL,
    HA_SERVICE_PROTOCOL,
    INTER_QJOURNAL_PROTOCOL,
    QJOURNAL_PROTOCOL,
)

SETTINGS = SecuritySettings(
    kerberos=True, principals=((Role.NAMENODE, "nn/_HOST@R"), (Role.DATANODE, "dn/fixed"))
)


def allowed(protocol: str, name: str, method: str = "KERBEROS", real: str | None = None) -> bool:
    caller = Caller("hdfs", real, "10.0.0.1", identity=Identity(AuthMethod(method), name))
    try:
        require_allowed(SETTINGS, protocol, caller, "jn/own@R")
    except AuthorizationFailed:
        return False
    return True


def test_a_daemons_protocol_needs_its_principal_not_its_user_name() -> None:
    assert allowed(QJOURNAL_PROTOCOL, "nn/a@R")
    assert allowed(DATANODE_PROTOCOL, "dn/fixed@R")
    for name in ("hdfs@R", "nn@R", "nn/a@OTHER", "dn/fixed@R"):
        assert not allowed(QJOURNAL_PROTOCOL, name)
    assert not allowed(DATANODE_PROTOCOL, "dn/other@R")
    assert not allowed(QJOURNAL_PROTOCOL, "nn/a@R", real="nn")


def test_without_a_configured_principal_only_the_own_service_is_a_daemon() -> None:
    assert allowed(INTER_QJOURNAL_PROTOCOL, "jn/other@R")
    assert not allowed(INTER_QJOURNAL_PROTOCOL, "nn/a@R")


def test_a_token_is_good_for_the_protocols_of_clients_only() -> None:
    assert allowed(CLIENT_PROTOCOL, "nn/a@R", "TOKEN")
    assert not allowed(QJOURNAL_PROTOCOL, "nn/a@R", "TOKEN")
    assert not allowed(HA_SERVICE_PROTOCOL, "nn/a@R", "TOKEN")


def test_a_server_must_have_the_configured_principal_on_its_host() -> None:
    offered = PrincipalName("nn", "a")
    assert server_principal(SETTINGS, CLIENT_PROTOCOL, offered, {"alias", "a"}) == "nn/a@R"
    with pytest.raises(KerberosFailed, match="the host name differs from the principal's"):
        server_principal(SETTINGS, CLIENT_PROTOCOL, offered, {"b"})
    with pytest.raises(KerberosFailed, match=r"set dfs\.journalnode\.kerberos\.principal"):
        server_principal(SETTINGS, QJOURNAL_PROTOCOL, offered, {"a"})


def test_a_pattern_replaces_the_configured_principal() -> None:
    settings = replace(SETTINGS, patterns=((Role.NAMENODE, "{nn,hdfs}/*"),))
    assert server_principal(settings, CLIENT_PROTOCOL, PrincipalName("hdfs", "b"), ()) == "hdfs/b@"
    with pytest.raises(KerberosFailed, match="invalid Kerberos principal: hive/a"):
        server_principal(settings, CLIENT_PROTOCOL, PrincipalName("hive", "a"), {"a"})
