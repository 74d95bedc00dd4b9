"""The table of audited methods. tests/interop compares its results with Hadoop's lines."""

from __future__ import annotations

import pytest

from hdfsd.namenode.calls.audit_rules import RULE_MAKERS, RULES, permission_at
from hdfsd.namenode.calls.native_calls import run_handlers
from hdfsd.protocol.wire.messages import acl, encryption
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.small_namenode import HandlerRig


@pytest.fixture
def rig() -> HandlerRig:
    made = HandlerRig()
    for path, mode in (("/a", 0o700), ("/a/a", 0o711), ("/b", 0o755)):
        masked = acl.FsPermissionProto(perm=mode)
        made.ask("mkdirs", c.MkdirsRequestProto(src=path, masked=masked, createParent=False))
    return made


def test_every_rule_reads_its_request_and_logs_a_denial(rig: HandlerRig) -> None:
    ns, methods = rig.state.namespace, PROTOCOLS[CLIENT_PROTOCOL].methods
    made = {name: make(methods[name].request(), ns) for name, make in RULE_MAKERS.items()}
    for protocol, rules in [*RULES.items(), (CLIENT_PROTOCOL, made)]:
        for name, rule in rules.items():
            entries = rule(PROTOCOLS[protocol].methods[name].request(), None, ns)
            expected = [] if name == "getBatchedListing" else [False]
            assert [allowed for allowed, *_ in entries] == expected, name


def test_runs_have_the_commands_of_single_calls(rig: HandlerRig) -> None:
    for protocol, name in run_handlers(rig.context):
        method = PROTOCOLS[protocol].methods[name]
        request, ns = method.request(), rig.state.namespace
        rule = RULE_MAKERS[name](request, ns) if name in RULE_MAKERS else RULES[protocol].get(name)
        commands = [entry[1] for entry in rule(request, None, ns)] if rule else []
        # Hadoop does not audit complete, and the extension adds the options of each rename2.
        irregular = {
            "addBlock": [],
            "complete": [],
            "rename2": [f"{method.operation} (options=[NONE])"],
        }
        assert commands == irregular.get(name, [method.operation])


@pytest.mark.parametrize("target", ["/b", "/c"])
def test_a_rename_shows_the_permission_of_the_moved_inode(rig: HandlerRig, target: str) -> None:
    request, ns = c.RenameRequestProto(src="/a", dst=target), rig.state.namespace
    rule = RULE_MAKERS["rename"](request, ns)
    assert list(rule(request, rig.ask("rename", request), ns)) == [
        (True, "rename", "/a", target, "hdfs:supergroup:rwx------")
    ]


@pytest.mark.parametrize("path", ["/a/a", "/a//a/", "/.reserved/raw/a/a"])
def test_permissions_are_found_for_every_form_of_a_path(rig: HandlerRig, path: str) -> None:
    assert permission_at(rig.state.namespace, path) == "hdfs:supergroup:rwx--x--x"
    assert permission_at(rig.state.namespace, f"{path}/missing") == "null"


def test_the_lines_of_encryption_zones(rig: HandlerRig) -> None:
    rules, ns = RULES[CLIENT_PROTOCOL], rig.state.namespace
    creation = encryption.CreateEncryptionZoneRequestProto(src="/b")
    start = encryption.ReencryptEncryptionZoneRequestProto(action="START_REENCRYPT", zone="/b")
    assert [
        *rules["createEncryptionZone"](creation, object(), ns),
        *rules["reencryptEncryptionZone"](start, object(), ns),
        *rules["reencryptEncryptionZone"](start, None, ns),
    ] == [
        (True, "createEncryptionZone", "/b", None, "hdfs:supergroup:rwxr-xr-x"),
        (True, "STARTreencryption", "/b", None, "null"),
        (False, "reencryptEncryptionZone", "/b", None, "null"),
    ]
