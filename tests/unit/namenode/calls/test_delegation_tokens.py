"""The calls for delegation tokens, their edits and lines of the audit log, and the upkeep."""

from __future__ import annotations

import asyncio
import hashlib
import logging
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, InvalidToken, IOFault, RetriableError, SafeModeFault
from hdfsd.base.logs.logger_names import AUDIT
from hdfsd.journal.editlog import ops
from hdfsd.namenode.calls.audit import AuditLog
from hdfsd.namenode.calls.delegation_tokens import DelegationTokens
from hdfsd.protocol.rpc.caller import Caller, proven_caller
from hdfsd.protocol.security.sasl import AuthMethod, Identity
from hdfsd.protocol.security.tokens.encoding import from_proto, parse_identifier
from hdfsd.protocol.wire.messages import security
from tests.support.fakes.audit_output import RecordedAudit
from tests.support.fakes.kerberos import FakeLogin
from tests.support.fakes.small_namenode import HandlerRig, LivingNameNode, call, on_virtual_time
from tests.support.sizes import SetSizes

KEYS = {
    "dfs.namenode.delegation.token.always-use": "true",
    "dfs.namenode.audit.log.token.tracking.id": "true",
    "dfs.namenode.delegation.key.update-interval": "1000",
    "dfs.namenode.delegation.token.renew-interval": "3000",
}


def principal(name: str, acts_for: str = "") -> Caller:
    identity = Identity(AuthMethod.KERBEROS, name)
    return proven_caller(identity, acts_for, FakeLogin().short_name, "10.0.0.1")


def holder(token: security.TokenProto) -> Caller:
    identity = Identity(AuthMethod.TOKEN, "alice@TEST", token=token.identifier)
    return Caller("alice", None, "10.0.0.1", identity=identity)


ALICE, YARN = principal("alice@TEST"), principal("yarn/host@TEST")


def by(caller: Caller) -> Any:
    made = call("getDelegationToken")
    made.caller = caller
    return made


class Rig(HandlerRig):
    def __init__(self) -> None:
        super().__init__(active=True, ha=True, **KEYS)
        self.log.durable_txid = 0  # type: ignore[attr-defined]
        self.lines = RecordedAudit()
        self.audit = AuditLog(
            self.settings.audit,
            self.lines,
            self.state,
            self.clock,
            lambda method: None,
            self.tokens.short_name,
        )

    def send(self, method: str, caller: Caller, **fields: Any) -> Any:
        made = call(method)
        made.caller, made.context = caller, b""
        made.after_batch = lambda finish: finish()
        handler = self.audit.watch(made.method, getattr(self.client, made.method.handler))
        return handler(made.method.request(**fields), made)

    def token(self, caller: Caller = ALICE) -> Any:
        return self.send("getDelegationToken", caller, renewer="yarn/other@TEST").token


@pytest.fixture
def rig(caplog: pytest.LogCaptureFixture) -> Rig:
    caplog.set_level(logging.INFO, AUDIT)
    return Rig()


def test_a_standby_knows_each_step_in_a_tokens_life(rig: Rig) -> None:
    token = rig.token()
    assert (token.kind, token.service) == ("HDFS_DELEGATION_TOKEN", "")
    rig.clock.ms += 2000
    expiry = rig.send("renewDelegationToken", YARN, token=token).newExpiryTime
    assert expiry == rig.clock.wall_ms() + 3000
    cancelled = rig.token()
    rig.send("cancelDelegationToken", holder(cancelled), token=cancelled)
    standby = HandlerRig(active=False, **KEYS)
    rig.replay_into(standby)
    standby.clock.ms += 4000
    owner = standby.tokens.owner_of(token.identifier)
    assert (owner.name, owner.password) == ("alice@TEST", token.password)
    with pytest.raises(InvalidToken, match="can't be found"):
        standby.tokens.owner_of(cancelled.identifier)
    assert [op.OPCODE for op in rig.log.changes()] == [21, 18, 19, 21, 18, 20]


def test_a_proxy_user_is_named_in_the_token(rig: Rig) -> None:
    fields = parse_identifier(rig.token(principal("hue/host@TEST", "bob")).identifier)
    assert (fields.owner, fields.real_user, fields.renewer) == ("bob", "hue/host@TEST", "yarn")


def test_a_token_gets_no_further_token(rig: Rig) -> None:
    token = rig.token()
    for caller in (holder(token), Caller("yarn", None, "10.0.0.1")):
        with pytest.raises(IOFault, match="can be issued only with kerberos"):
            rig.token(caller)
        with pytest.raises(IOFault, match="can be renewed only with kerberos"):
            rig.send("renewDelegationToken", caller, token=token)


def test_safe_mode_refuses_changes_but_not_logins(rig: Rig) -> None:
    token = rig.token()
    rig.state.blocks.safe_mode.resources_low = True
    with pytest.raises(SafeModeFault, match="Cannot issue delegation token"):
        rig.token()
    for verb in ("renew", "cancel"):
        with pytest.raises(SafeModeFault, match=f"Cannot {verb} delegation token"):
            rig.send(f"{verb}DelegationToken", YARN, token=token)
    assert rig.tokens.owner_of(token.identifier).name == "alice@TEST"


def test_a_login_sees_a_cancellation_only_once_it_is_durable(rig: Rig) -> None:
    token = rig.token()
    rig.tokens.cancel(by(YARN), from_proto(token))
    with pytest.raises(RetriableError):
        rig.tokens.owner_of(token.identifier)
    rig.log.durable_txid = rig.log.last_txid  # type: ignore[attr-defined]
    with pytest.raises(InvalidToken):
        rig.tokens.owner_of(token.identifier)


def test_the_audit_log_names_tokens_and_their_holders(rig: Rig) -> None:
    token = rig.token()
    with pytest.raises(AccessControl, match="non-matching renewer"):
        rig.send("renewDelegationToken", ALICE, token=token)
    rig.send("cancelDelegationToken", holder(token), token=token)
    source = "HDFS_DELEGATION_TOKEN token 1 for alice with renewer yarn"
    tracking_id = hashlib.md5(token.identifier).hexdigest()
    fields = ("allowed", "cmd", "src", "trackingId")
    assert [tuple(map(line.get, fields)) for line in rig.lines.take()] == [
        ("true", "getDelegationToken", source, "null"),
        ("false", "renewDelegationToken", source, "null"),
        ("true", "cancelDelegationToken", source, tracking_id),
    ]


def test_only_an_active_namenode_rolls_keys_and_removes_expired_tokens() -> None:
    async def story(made: LivingNameNode) -> None:
        tokens = DelegationTokens(made.context, made.settings.delegation_tokens, FakeLogin())
        kept = made.state.namespace.retained
        await made.lifecycle.start()
        upkeep = asyncio.create_task(tokens.run())
        await asyncio.sleep(5)
        assert kept.delegation_keys == {}
        await made.lifecycle.become_active()
        forgotten, renewed = tokens.issue(by(ALICE), "yarn"), tokens.issue(by(ALICE), "yarn")
        assert forgotten is not None
        assert renewed is not None
        for _ in range(15):
            await asyncio.sleep(2)
            tokens.renew(by(YARN), renewed)
        upkeep.cancel()
        assert list(kept.delegation_tokens) == [2]
        assert kept.delegation_key_id > 10
        assert tokens.owner_of(renewed.identifier).password == renewed.password
        assert made.content is not None
        removal = ops.CancelDelegationTokenOp(parse_identifier(forgotten.identifier))
        assert [op for op, _ in made.content.ops()].count(removal) == 1

    on_virtual_time(story, ha=True, **KEYS)


def test_each_cancellation_waits_for_its_own_edit(rig: Rig) -> None:
    tokens = [rig.token() for _ in range(4)]
    for token in tokens:
        rig.tokens.cancel(by(YARN), from_proto(token))
    rig.log.durable_txid = rig.log.last_txid - 4  # type: ignore[attr-defined]
    for token, error in zip(tokens, [InvalidToken] * 2 + [RetriableError] * 2, strict=True):
        with pytest.raises(error):
            rig.tokens.owner_of(token.identifier)


def test_a_removal_in_steps_spares_tokens_that_change_meanwhile(set_sizes: SetSizes) -> None:
    set_sizes(expired_tokens_step=1)
    rig = Rig()
    _, renewed, cancelled, _ = (from_proto(rig.token()) for _ in range(4))
    rig.clock.ms += 3001
    next(steps := rig.tokens.remove_expired())
    rig.tokens.renew(by(YARN), renewed)
    rig.tokens.cancel(by(YARN), cancelled)
    list(steps)
    assert list(rig.state.namespace.retained.delegation_tokens) == [2]
    assert sum(isinstance(op, ops.CancelDelegationTokenOp) for op in rig.log.changes()) == 3
    counts = rig.state.edit_counts
    assert (counts.tokens_issued, counts.tokens_renewed, counts.tokens_cancelled) == (4, 1, 1)


def test_the_upkeep_searches_once_in_each_interval_of_renewal() -> None:
    async def story(made: LivingNameNode) -> None:
        tokens = DelegationTokens(made.context, made.settings.delegation_tokens, FakeLogin())
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        upkeep, counts = asyncio.create_task(tokens.run()), []
        await asyncio.sleep(0.5)
        for _ in range(11):
            tokens.issue(by(ALICE), "yarn")
            counts.append(len(made.state.namespace.retained.delegation_tokens))
            await asyncio.sleep(1)
        upkeep.cancel()
        assert counts == [1, 2, 3, 4, 4, 5, 6, 4, 5, 6, 4]

    on_virtual_time(story, ha=True, **KEYS)
