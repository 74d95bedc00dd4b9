"""The rules of hadoop-policy.xml, and the texts of refusals."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AuthorizationFailed, ConfigError
from hdfsd.protocol.rpc.access.service_policy import SERVICES, AccessList, service_rules
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    DATANODE_PROTOCOL,
    JOURNAL_PROTOCOL,
    PROTOCOLS,
)

ALICE = Caller("alice", None, "10.0.0.1")


def refusal(
    rules: dict[str, str],
    caller: Caller = ALICE,
    groups: tuple[str, ...] = (),
    protocol: str = CLIENT_PROTOCOL,
) -> str | None:
    found = service_rules(Configuration.parse([], rules), lambda host: ())
    try:
        found[protocol].check(protocol, caller, groups)
    except AuthorizationFailed as fault:
        return fault.message
    return None


NOT_ALICE = (
    "User alice (auth:SIMPLE) is not authorized for protocol interface"
    " org.apache.hadoop.hdfs.protocol.ClientProtocol: denied by configured ACL"
)
NOT_HERE = (
    "Host 10.0.0.1 is not authorized for protocol interface"
    " org.apache.hadoop.hdfs.protocol.ClientProtocol"
)
ACL, HOSTS = "security.client.protocol.acl", "security.client.protocol.hosts"
DEFAULT = "security.service.authorization.default"


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ({}, None),
        ({ACL: "*"}, None),
        ({ACL: " * "}, None),
        ({ACL: "bob, alice"}, NOT_ALICE),  # "alice" comes after a space: a group.
        ({ACL: "bob,alice"}, None),
        ({ACL: "bob"}, NOT_ALICE),
        ({ACL: ""}, NOT_ALICE),
        ({ACL: "bob staff,ops"}, None),
        ({ACL: " ops"}, None),
        ({ACL: " admins"}, NOT_ALICE),
        ({f"{ACL}.blocked": "alice"}, NOT_ALICE),
        ({f"{ACL}.blocked": " ops"}, NOT_ALICE),
        ({f"{ACL}.blocked": "bob admins"}, None),
        ({HOSTS: "10.0.0.2"}, NOT_HERE),
        ({HOSTS: "10.0.0.2, 10.0.0.1"}, None),
        ({f"{HOSTS}.blocked": "10.0.0.0/24"}, NOT_HERE),
        ({f"{DEFAULT}.acl": "bob"}, NOT_ALICE),
        ({f"{DEFAULT}.acl": "bob", ACL: "alice"}, None),
        ({f"{DEFAULT}.acl.blocked": "alice"}, NOT_ALICE),
        ({f"{DEFAULT}.hosts": "10.0.0.2"}, NOT_HERE),
        ({f"{DEFAULT}.hosts.blocked": "10.0.0.1"}, NOT_HERE),
        ({"security.datanode.protocol.acl": "hdfs"}, None),
    ],
    ids=str,
)
def test_rules(rules: dict[str, str], expected: str | None) -> None:
    assert refusal(rules, groups=("ops",)) == expected


def test_a_proxy_user_is_described_with_its_real_user() -> None:
    caller = Caller("alice", "hue", "10.0.0.1")
    message = refusal({ACL: "bob"}, caller)
    assert message is not None
    assert message.startswith("User alice (auth:PROXY) via hue (auth:SIMPLE) is not")
    assert refusal({ACL: "~hue"}, caller) is None
    assert refusal({ACL: "~hue"}) is not None


def test_each_protocol_has_its_own_list() -> None:
    rules = {"security.datanode.protocol.acl": "hdfs"}
    assert refusal(rules, protocol=DATANODE_PROTOCOL) is not None
    assert refusal(rules, Caller("hdfs", None, "::1"), protocol=DATANODE_PROTOCOL) is None
    assert SERVICES.keys() < PROTOCOLS.keys()


def test_a_bad_range_is_refused_with_its_key() -> None:
    with pytest.raises(ConfigError, match=r"security\.client\.protocol\.hosts='10\.0\.0\.0/99'"):
        refusal({HOSTS: "10.0.0.0/99"})


def test_lists_without_groups() -> None:
    assert AccessList.parse("a,b") == AccessList(frozenset("ab"), frozenset(), everybody=False)


def test_a_backup_node_takes_edits_from_those_who_may_act_as_namenodes() -> None:
    assert refusal({}, protocol=JOURNAL_PROTOCOL) is None
    assert refusal({"security.namenode.protocol.acl": "hdfs"}, protocol=JOURNAL_PROTOCOL)
