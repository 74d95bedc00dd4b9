"""Service-level authorization of connections: at once, or after a group lookup."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AuthorizationFailed, ConfigError, IOFault
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.access.service_authorization import ServiceAuthorization
from hdfsd.protocol.rpc.access.service_policy import service_rules
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.wire.messages import client_namenode, protocol_info
from hdfsd.protocol.wire.services import (
    ALIAS_MAP_PROTOCOL,
    CLIENT_PROTOCOL,
    HA_SERVICE_PROTOCOL,
    PROTOCOL_META_INFO,
    PROTOCOLS,
)
from tests.unit.protocol.rpc.test_server import World, fault, run, turns

FileInfo = client_namenode.GetFileInfoRequestProto
ALICE = Caller("alice", None, "10.1.2.3")


class Rules:
    """A policy file that a test changes."""

    def __init__(self, **lists: str) -> None:
        self.lists = lists
        self.services = ServiceAuthorization(self.read)

    def read(self) -> Any:
        keys = {f"security.{key}.protocol.acl": value for key, value in self.lists.items()}
        if "broken" in self.lists:
            raise ConfigError("hadoop-policy.xml: line 3: no end")
        return service_rules(Configuration.parse([], keys), lambda host: ())


async def groups_of(user: str) -> tuple[str, ...]:
    if user == "eve":
        raise OSError("the database is away")
    return ("staff",) if user == "alice" else ()


def policy(**lists: str) -> CallPolicy:
    return CallPolicy(Impersonation(groups_of=groups_of, services=Rules(**lists).services))


def test_a_connection_that_is_not_authorised_ends() -> None:
    async def story(world: World) -> None:
        talk = world.connect("alice")
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        refusal = talk.refusal()
        assert isinstance(refusal, AuthorizationFailed)
        assert refusal.message.endswith("ClientProtocol: denied by configured ACL")
        assert world.namespace.calls == []
        other = world.connect("bob")
        other.call("getFileInfo", FileInfo(src="/a"), 1)
        assert [answer.call_id for answer in other.answers()] == [1]

    run(story, policy=policy(client="bob"))


def test_new_rules_apply_to_the_next_call_of_an_open_connection() -> None:
    rules = Rules(client="alice")

    async def story(world: World) -> None:
        talk = world.connect("alice")
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        assert [answer.call_id for answer in talk.answers()] == [1]
        rules.lists["client"] = "bob"
        rules.services.reload()
        talk.call("getFileInfo", FileInfo(src="/b"), 2)
        assert talk.refusal().message.endswith("denied by configured ACL")
        assert len(world.namespace.calls) == 1

    run(story, policy=CallPolicy(Impersonation(services=rules.services)))


def test_requests_wait_for_the_groups_of_their_caller() -> None:
    async def story(world: World) -> None:
        allowed, refused, unknown = (world.connect(user) for user in ("alice", "bob", "eve"))
        for talk in (allowed, refused, unknown):
            talk.call("getFileInfo", FileInfo(src="/a"), 1)
            talk.call("getFileInfo", FileInfo(src="/b"), 2)
            assert talk.transport.writes == []
        await turns()
        assert [answer.call_id for answer in allowed.answers()] == [1, 2]
        assert "bob" in refused.refusal().message
        assert "the groups of eve can't be looked up" in unknown.refusal().message
        allowed.call("getFileInfo", FileInfo(src="/c"), 3)
        assert [answer.call_id for answer in allowed.answers()] == [3]

    run(story, policy=policy(client=" staff"))


def test_a_connection_serves_only_its_own_protocol() -> None:
    async def story(world: World) -> None:
        talk = world.connect("alice")
        status = PROTOCOLS[HA_SERVICE_PROTOCOL].methods["getServiceStatus"]
        versions = PROTOCOLS[PROTOCOL_META_INFO].methods["getProtocolVersions"]
        asked = protocol_info.GetProtocolVersionsRequestProto(protocol=CLIENT_PROTOCOL)
        talk.say(talk.client.request(status, b"", call_id=1))
        talk.say(talk.client.request(versions, asked.SerializeToString(), call_id=2))
        refused, answered = talk.answers()
        assert fault(refused) == (
            "org.apache.hadoop.security.authorize.AuthorizationException",
            f"This connection is for {CLIENT_PROTOCOL}",
        )
        assert answered.fault is None

    run(story, policy=policy(), services={HA_SERVICE_PROTOCOL: object()})


@pytest.mark.parametrize(
    ("protocol", "message"),
    [
        ("", "Null protocol not authorized"),
        (ALIAS_MAP_PROTOCOL, f"Protocol interface {ALIAS_MAP_PROTOCOL} is not known."),
    ],
)
def test_protocols_without_a_list_are_refused(protocol: str, message: str) -> None:
    with pytest.raises(AuthorizationFailed) as caught:
        Rules().services.authorize(ALICE, protocol, groups_of)
    assert caught.value.message == message


def test_new_rules_replace_the_old_and_wrong_ones_do_not() -> None:
    rules = Rules(client="bob")
    with pytest.raises(AuthorizationFailed):
        rules.services.authorize(ALICE, CLIENT_PROTOCOL, None)
    rules.lists = {"client": "alice"}
    rules.services.reload()
    assert rules.services.authorize(ALICE, CLIENT_PROTOCOL, None) is None
    rules.lists = {"broken": ""}
    with pytest.raises(ConfigError):
        rules.services.reload()
    assert rules.services.authorize(ALICE, CLIENT_PROTOCOL, None) is None


def test_blocked_groups_are_never_passed_over() -> None:
    services = Rules(client="*").services
    assert services.authorize(ALICE, CLIENT_PROTOCOL, None) is None
    with pytest.raises(AuthorizationFailed, match="groups of alice are not known"):
        Rules(client=" staff").services.authorize(ALICE, CLIENT_PROTOCOL, None)

    async def unknown() -> None:
        waiting = Rules(client=" staff").services.authorize(
            Caller("eve", None, ""), CLIENT_PROTOCOL, groups_of
        )
        assert waiting is not None
        await waiting

    with pytest.raises(IOFault, match="database is away"):
        asyncio.run(unknown())
