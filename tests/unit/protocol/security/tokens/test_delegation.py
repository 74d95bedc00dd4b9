from __future__ import annotations

import hmac
import random
from dataclasses import replace

import pytest

from hdfsd.base.errors import AccessControl, IllegalArgument, InvalidToken
from hdfsd.base.tokens import DelegationKey, Token
from hdfsd.protocol.security.tokens.delegation import (
    DAY_MS,
    NAME_BYTES_MAX,
    RECENT_KEYS,
    SCAN_INTERVAL_MS,
    DelegationState,
    MemoryIssuer,
    TokenLifetimes,
    TokenRules,
)
from hdfsd.protocol.security.tokens.encoding import parse_identifier, write_identifier

LIFETIMES = TokenLifetimes(key_update_ms=100, max_lifetime_ms=2500, renew_interval_ms=1000)


@pytest.fixture
def issuer() -> MemoryIssuer:
    return MemoryIssuer("kind", LIFETIMES, random.Random(1).randbytes)


@pytest.fixture
def token(issuer: MemoryIssuer) -> Token:
    return issuer.issue("alice@R", "yarn", 0)


def altered(token: Token, **changes: object) -> Token:
    identifier = parse_identifier(token.identifier)._replace(**changes)  # type: ignore[arg-type]
    return replace(token, identifier=write_identifier(identifier))


def test_the_password_is_the_mac_of_the_identifier(issuer: MemoryIssuer, token: Token) -> None:
    master = issuer.state.delegation_keys[1]
    assert master.key is not None
    assert token.password == hmac.digest(master.key, token.identifier, "sha1")
    assert repr(master) == "DelegationKey(key_id=1, expiry_date=2600)"


@pytest.mark.parametrize(("real_user", "shown"), [("", None), ("bob", None), ("hue", "hue")])
def test_a_token_names_its_owner_and_proxy(
    issuer: MemoryIssuer, real_user: str, shown: str | None
) -> None:
    owner = issuer.verify(issuer.issue("bob", "", 0, real_user=real_user), 0)
    assert (owner.name, owner.real_name) == ("bob", shown)


def test_renewals_extend_a_token_up_to_its_last_date(issuer: MemoryIssuer, token: Token) -> None:
    issuer.verify(token, 1000)
    with pytest.raises(
        InvalidToken, match=r"has expired, current time: 1970-01-01 00:00:01,001.*kinit"
    ):
        issuer.verify(token, 1001)
    assert issuer.renew(token, "yarn", 900) == 1900
    assert issuer.renew(token, "yarn", 1800) == 2500
    issuer.verify(token, 2500)
    with pytest.raises(InvalidToken, match="tried to renew an expired token"):
        issuer.renew(token, "yarn", 2501)


def test_only_the_renewer_renews(issuer: MemoryIssuer, token: Token) -> None:
    with pytest.raises(AccessControl, match="non-matching renewer yarn"):
        issuer.renew(token, "alice", 0)
    with pytest.raises(AccessControl, match="without a renewer"):
        issuer.renew(issuer.issue("alice", "", 0), "", 0)


def test_a_wrong_password_is_good_for_nothing(issuer: MemoryIssuer, token: Token) -> None:
    wrong = replace(token, password=bytes(20))
    with pytest.raises(InvalidToken, match="password doesn't match"):
        issuer.verify(wrong, 0)
    with pytest.raises(AccessControl, match=r"renew a token .* with wrong password"):
        issuer.renew(wrong, "yarn", 0)
    with pytest.raises(AccessControl, match=r"cancel a token .* with wrong password"):
        issuer.cancel(wrong, "alice@R", "alice")
    assert issuer.verify(token, 0).name == "alice@R"


def test_an_altered_identifier_is_refused(issuer: MemoryIssuer, token: Token) -> None:
    with pytest.raises(InvalidToken, match="can't be found in cache"):
        issuer.verify(altered(token, owner="hdfs"), 0)
    with pytest.raises(InvalidToken, match="Token not found"):
        issuer.cancel(altered(token, owner="bob"), "bob", "bob")
    with pytest.raises(InvalidToken, match="Unable to find master key for keyId=9"):
        issuer.renew(altered(token, master_key_id=9), "yarn", 0)
    with pytest.raises(InvalidToken, match=f"max expiration date: {-1 << 62}"):
        issuer.renew(altered(token, max_date=-1 << 62), "yarn", 0)


@pytest.mark.parametrize("names", [("alice@R", "alice"), ("yarn/host@R", "yarn")])
def test_the_owner_and_the_renewer_cancel(
    issuer: MemoryIssuer, token: Token, names: tuple[str, str]
) -> None:
    with pytest.raises(AccessControl, match="bob@R is not authorized to cancel"):
        issuer.cancel(token, "bob@R", "bob")
    issuer.cancel(token, *names)
    with pytest.raises(InvalidToken, match="can't be found in cache"):
        issuer.verify(token, 0)
    with pytest.raises(InvalidToken, match="Renewal request for unknown token"):
        issuer.renew(token, "yarn", 0)
    with pytest.raises(InvalidToken, match="Token not found"):
        issuer.cancel(token, *names)


def test_a_late_renewal_does_not_revive_a_token(issuer: MemoryIssuer, token: Token) -> None:
    identifier = parse_identifier(token.identifier)
    issuer.state.remove_token(identifier)
    issuer.state.extend_token(identifier, 2000)
    issuer.state.remove_token(identifier)
    assert issuer.state.delegation_tokens == {}


def test_keys_roll_and_stay_while_a_token_uses_them(issuer: MemoryIssuer, token: Token) -> None:
    assert parse_identifier(issuer.issue("bob", "", 100).identifier).master_key_id == 1
    issuer.renew(token, "yarn", 1000)
    for step in range(1, 13):
        issuer.cancel(issuer.issue("bob", "", step * 101), "bob", "bob")
    assert list(issuer.state.delegation_keys) == [1, *range(14 - RECENT_KEYS, 14)]
    assert issuer.verify(token, 1500).name == "alice@R"


def test_expired_tokens_are_removed(issuer: MemoryIssuer, token: Token) -> None:
    issuer.issue("bob", "", SCAN_INTERVAL_MS)
    assert list(issuer.state.delegation_tokens) == [2]


def test_a_huge_name_is_refused(issuer: MemoryIssuer) -> None:
    with pytest.raises(IllegalArgument, match="at most 800 bytes"):
        issuer.issue("alice", "r" * 801, 0)


def test_sequence_numbers_wrap_and_skip_those_in_use(issuer: MemoryIssuer, token: Token) -> None:
    for last, wanted in ((2**31 - 2, [2**31 - 1, -(2**31), 1 - 2**31]), (-2, [-1, 0, 2])):
        issuer.state.delegation_sequence_number = last
        tokens = [issuer.issue("bob", "yarn", 0) for _ in wanted]
        assert [parse_identifier(one.identifier).sequence_number for one in tokens] == wanted
        assert issuer.state.delegation_sequence_number == wanted[-1]
        assert {issuer.renew(one, "yarn", 1) for one in (token, *tokens)} == {1001}


def test_an_issue_removes_only_some_expired_tokens(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hdfsd.protocol.security.tokens.delegation.REMOVALS_PER_ISSUE", 3)
    issuer, later_ms = MemoryIssuer("kind", TokenLifetimes(), bytes), 2 * DAY_MS
    tokens = [issuer.issue("alice", "yarn", 0) for _ in range(6)]
    issuer.issue("alice", "yarn", later_ms)
    assert list(issuer.state.delegation_tokens) == [1, 2, 3, 7]
    issuer.renew(tokens[0], "yarn", later_ms)
    issuer.issue("alice", "yarn", later_ms)
    assert list(issuer.state.delegation_tokens) == [1, 7, 8]


def test_key_ids_wrap_and_the_newest_keys_stay() -> None:
    issuer = MemoryIssuer("kind", TokenLifetimes(), bytes)
    issuer.state.delegation_key_id = 2**31 - 9
    for now_ms in range(0, 20 * 10**9, 10**9):
        assert issuer.verify(issuer.issue("ann", "", now_ms), now_ms)
    assert list(issuer.state.delegation_keys) == list(range(-(2**31) + 4, -(2**31) + 12))


@pytest.mark.parametrize("stranger", ["adam", "zoe"])
def test_a_stranger_neither_renews_nor_cancels_nor_owns(
    issuer: MemoryIssuer, token: Token, stranger: str
) -> None:
    with pytest.raises(AccessControl, match="non-matching renewer"):
        issuer.renew(token, stranger, 0)
    with pytest.raises(AccessControl, match="not authorized"):
        issuer.cancel(token, stranger, stranger)
    with pytest.raises(InvalidToken, match="can't be found"):
        issuer.verify(altered(token, owner=stranger), 0)


def test_an_empty_name_or_key_proves_nothing(issuer: MemoryIssuer, token: Token) -> None:
    with pytest.raises(AccessControl, match="not authorized"):
        issuer.cancel(issuer.issue("alice", "", 0), "", "")
    with pytest.raises(InvalidToken, match="can't be found"):
        issuer.verify(issuer.issue("", "yarn", 0), 0)
    issuer.state.add_key(DelegationKey(1, DAY_MS, b""))
    with pytest.raises(InvalidToken, match="can't be found"):
        issuer.verify(replace(token, password=hmac.digest(b"", token.identifier, "sha1")), 0)
    assert issuer.verify(issuer.issue("n" * NAME_BYTES_MAX, "", 0), 0)


def test_by_default_a_token_is_renewed_daily_for_a_week() -> None:
    issuer, day_ms = MemoryIssuer("kind", TokenLifetimes(), bytes), 24 * 3600 * 1000
    token = issuer.issue("alice", "yarn", 0)
    days = [issuer.renew(token, "yarn", day * day_ms) / day_ms for day in range(8)]
    assert days == [1, 2, 3, 4, 5, 6, 7, 7]


def test_an_endless_lifetime_ends_with_javas_largest_long() -> None:
    issuer = MemoryIssuer("kind", TokenLifetimes(max_lifetime_ms=10**30), bytes)
    assert parse_identifier(issuer.issue("a", "", 5).identifier).max_date == 0x7FFF_FFFF_FFFF_FFFF


def test_late_edits_do_not_set_the_counters_back(token: Token) -> None:
    state, numbers = DelegationState(), [3, 2, 4, 12, 5, 1, 13, 7, 9, 6, 11]
    for count, number in enumerate(numbers, 1):
        state.add_key(DelegationKey(number, 0, b"k"))
        state.add_token(
            parse_identifier(token.identifier)._replace(sequence_number=number, master_key_id=0), 0
        )
        assert state.delegation_key_id == state.next_number() - 1 == max(numbers[:count])
        assert sorted(state.delegation_keys) == sorted(numbers[:count])[-RECENT_KEYS:]


def test_expired_tokens_are_searched_once_in_an_interval(issuer: MemoryIssuer) -> None:
    rules, first = TokenRules(issuer.state, LIFETIMES, "kind"), issuer.issue("a", "", 1023)
    assert [len(rules.expired(now_ms)) for now_ms in (2022, 2023, 2024)] == [0, 0, 1]
    for ms, refusal in ((1022, "00:00:02,023\\+0000"), (1023, "can't be found")):
        issuer.issue("b", "", SCAN_INTERVAL_MS + ms)
        with pytest.raises(InvalidToken, match=refusal):
            issuer.verify(first, SCAN_INTERVAL_MS + ms)


def test_each_issue_removes_the_same_share_of_a_backlog(
    issuer: MemoryIssuer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hdfsd.protocol.security.tokens.delegation.REMOVALS_PER_ISSUE", 2)
    for _ in range(7):
        issuer.issue("alice", "", 0)
    for left in (5, 3, 1, 0):
        issuer.cancel(issuer.issue("bob", "", DAY_MS), "bob", "bob")
        assert len(issuer.state.delegation_tokens) == left


def test_one_key_signs_for_its_whole_interval(issuer: MemoryIssuer) -> None:
    tokens = [issuer.issue("alice", "", now_ms) for now_ms in (7, 50, 107, 108)]
    assert [parse_identifier(one.identifier).master_key_id for one in tokens] == [1, 1, 1, 2]
