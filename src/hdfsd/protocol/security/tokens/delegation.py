"""Core. The state and the rules of a service that issues delegation tokens.

The messages are those of Hadoop's AbstractDelegationTokenSecretManager. Times are in milliseconds
since 1970.

TokenRules only decides. A NameNode turns each decision into an edit, which changes its
DelegationState; MemoryIssuer changes its own at once.

A password is the HMAC of the identifier under the master key, and is stored nowhere. A client
chooses the token of kind `HDFS_DELEGATION_TOKEN` whose service is `ha-hdfs:NAMESERVICE`, or else
`IP:PORT`. A standby answers a login with a token with `StandbyException`, and so does an observer
that can't accept the token, since it may be behind. While a NameNode becomes active, an unknown
token gets `RetriableException`. hdfsd's master keys have 32 bytes, and Hadoop's 8.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import count

from hdfsd.base.config.protection.token_signing import TokenSigning
from hdfsd.base.errors import AccessControl, IllegalArgument, InvalidToken
from hdfsd.base.tokens import DelegationKey, DelegationTokenIdentifier, Token
from hdfsd.protocol.security.sasl import TokenOwner
from hdfsd.protocol.security.tokens.encoding import (
    describe_identifier,
    parse_identifier,
    printable,
    write_identifier,
)
from hdfsd.protocol.wire.integers import int32, uint32

DAY_MS = 86_400_000
SCAN_INTERVAL_MS = 3_600_000
"""The time between two searches for expired tokens."""
REMOVALS_PER_ISSUE = 1_000
"""The most expired tokens that MemoryIssuer removes when it issues a token."""
RECENT_KEYS = 8
"""The number of keys that are kept even if no token uses them. Hadoop's NameNode may log a token
after the key that replaces the token's own."""
NAME_BYTES_MAX = 800
"""The limit for each name in a new token, whose identifier must fit into a DIGEST-MD5 response."""
_CURE = (
    "get a new token after kinit, as with `hdfsd fetchdt FILE`, or unset HADOOP_TOKEN_FILE_LOCATION"
    " to use the ticket"
)
"""What follows Hadoop's words in the refusal of a token."""
_DATE_MAX = (1 << 63) - 1


@dataclass(frozen=True, slots=True)
class TokenLifetimes:
    key_update_ms: int = DAY_MS
    max_lifetime_ms: int = 7 * DAY_MS
    renew_interval_ms: int = DAY_MS


class DelegationState:
    """The master keys and the current tokens. No change depends on the clock, so NameNodes that
    have applied the same edits have the same state."""

    def __init__(self) -> None:
        self.delegation_key_id = 0
        self.delegation_sequence_number = 0
        self.delegation_keys: dict[int, DelegationKey] = {}
        self.delegation_tokens: dict[int, tuple[DelegationTokenIdentifier, int]] = {}
        """The identifier and the expiry of each token, by sequence number."""

    def expiry_of(self, token: DelegationTokenIdentifier) -> int | None:
        """Returns the time by which a token must be renewed, or None for an unknown token."""
        known = self.delegation_tokens.get(token.sequence_number)
        return known[1] if known is not None and known[0] == token else None

    def add_key(self, key: DelegationKey) -> None:
        """Adds a master key, and forgets the old keys that no token uses."""
        keys = self.delegation_keys
        if not keys or _wrapped(key.key_id - self.delegation_key_id) > 0:
            self.delegation_key_id = key.key_id
        keys[key.key_id] = key
        if len(keys) > RECENT_KEYS:
            used = {token.master_key_id for token, _ in self.delegation_tokens.values()}
            by_age = sorted(keys, key=lambda one: _wrapped(one - self.delegation_key_id))
            for key_id in set(by_age[:-RECENT_KEYS]) - used:
                del keys[key_id]

    def add_token(self, token: DelegationTokenIdentifier, expiry: int) -> None:
        number = token.sequence_number
        self.delegation_tokens[number] = (token, expiry)
        if _wrapped(number - self.delegation_sequence_number) > 0:
            self.delegation_sequence_number = number

    def next_number(self) -> int:
        """Returns the next sequence number that no current token has."""
        numbers = map(_wrapped, count(self.delegation_sequence_number + 1))
        return next(one for one in numbers if one not in self.delegation_tokens)

    def extend_token(self, token: DelegationTokenIdentifier, expiry: int) -> None:
        """Records a renewal. Hadoop's edits may renew or cancel a token that is already gone."""
        if self.expiry_of(token) is not None:
            self.delegation_tokens[token.sequence_number] = (token, expiry)

    def remove_token(self, token: DelegationTokenIdentifier) -> None:
        if self.expiry_of(token) is not None:
            del self.delegation_tokens[token.sequence_number]


@dataclass(frozen=True, slots=True)
class TokenRules:
    """The decisions of an issuer. Refusals are InvalidToken or AccessControl."""

    state: DelegationState
    lifetimes: TokenLifetimes
    kind: str
    signing: TokenSigning = TokenSigning()  # noqa: RUF009 (it is frozen)

    def due_key(self, now_ms: int, random: Callable[[int], bytes]) -> DelegationKey | None:
        """Returns the next master key if the current one would not outlive a new token."""
        state, last_token_ends = self.state, _after(now_ms, self.lifetimes.max_lifetime_ms)
        current = state.delegation_keys.get(state.delegation_key_id)
        if current is not None and current.key and current.expiry_date >= last_token_ends:
            return None
        expiry = _after(last_token_ends, self.lifetimes.key_update_ms)
        key_id = _wrapped(state.delegation_key_id + 1)
        return DelegationKey(key_id, expiry, random(self.signing.key_bytes))

    def next_token(
        self, owner: str, renewer: str, real_user: str, now_ms: int
    ) -> tuple[DelegationTokenIdentifier, int]:
        """Returns the identifier and the expiry of a new token. The state must have the key that
        was due. Raises IllegalArgument for a name that is too long."""
        if max(len(name.encode()) for name in (owner, renewer, real_user)) > NAME_BYTES_MAX:
            raise IllegalArgument(f"a name in a token may have at most {NAME_BYTES_MAX} bytes")
        token = DelegationTokenIdentifier(
            owner,
            renewer,
            real_user,
            now_ms,
            _after(now_ms, self.lifetimes.max_lifetime_ms),
            self.state.next_number(),
            self.state.delegation_key_id,
        )
        return token, self._expiry(token, now_ms)

    def signed(self, identifier: DelegationTokenIdentifier, service: str = "") -> Token:
        password = self._password(identifier)
        assert password is not None, "the key of a new token is in the state"
        return Token(write_identifier(identifier), password, self.kind, service)

    def owner_of(self, identifier: bytes, now_ms: int) -> TokenOwner:
        """Returns the owner of a current token, and the password that a client must prove."""
        token = parse_identifier(identifier)
        expiry, password = self.state.expiry_of(token), self._password(token)
        real_user = printable(token.real_user)
        if expiry is None or password is None or not token.owner:
            raise InvalidToken(
                f"Token for real user: {real_user}, can't be found in cache. It was cancelled, has"
                f" expired, or is another server's: {_CURE}"
            )
        if expiry < now_ms:
            raise InvalidToken(
                f"Token {real_user} has expired, current time: {_date(now_ms)}"
                f" expected renewal time: {_date(expiry)}. To go on, {_CURE}"
            )
        is_proxied = token.real_user not in ("", token.owner)
        return TokenOwner(password, token.owner, token.real_user if is_proxied else None)

    def verify(self, token: Token, now_ms: int) -> TokenOwner:
        """Returns the owner of a current token whose password is right."""
        owner = self.owner_of(token.identifier, now_ms)
        require_password(owner, token)
        return owner

    def renewal(
        self, token: Token, renewer: str, now_ms: int
    ) -> tuple[DelegationTokenIdentifier, int]:
        """Returns the identifier and its new expiry. `renewer` is the caller's short name."""
        identifier = parse_identifier(token.identifier)
        named = self._named(identifier)
        if identifier.max_date < now_ms:
            raise InvalidToken(
                f"{renewer} tried to renew an expired token {named} max expiration date:"
                f" {_date(identifier.max_date)} currentTime: {_date(now_ms)}"
            )
        if not identifier.renewer:
            raise AccessControl(f"{renewer} tried to renew a token {named} without a renewer")
        if identifier.renewer != renewer:
            raise AccessControl(
                f"{renewer} tries to renew a token {named} with non-matching renewer"
                f" {printable(identifier.renewer)}"
            )
        password = self._password(identifier)
        if password is None:
            raise InvalidToken(
                f"Unable to find master key for keyId={identifier.master_key_id} from cache. Failed"
                f" to renew an unexpired token {named} with"
                f" sequenceNumber={identifier.sequence_number}"
            )
        if not hmac.compare_digest(password, token.password):
            raise AccessControl(f"{renewer} is trying to renew a token {named} with wrong password")
        if self.state.expiry_of(identifier) is None:
            raise InvalidToken(f"Renewal request for unknown token {named}")
        return identifier, self._expiry(identifier, now_ms)

    def cancellation(
        self, token: Token, canceller: str, short_name: str
    ) -> DelegationTokenIdentifier:
        """Returns the identifier if the caller, given by its full and its short name, is the owner
        or the renewer. Unlike Hadoop, this also checks the password."""
        identifier = parse_identifier(token.identifier)
        named = self._named(identifier)
        if not identifier.owner:
            raise InvalidToken(f"Token with no owner {named}")
        is_renewer = bool(identifier.renewer) and identifier.renewer == short_name
        if identifier.owner not in (canceller, short_name) and not is_renewer:
            raise AccessControl(f"{canceller} is not authorized to cancel the token {named}")
        password = self._password(identifier)
        if password is None or self.state.expiry_of(identifier) is None:
            raise InvalidToken(f"Token not found {named}")
        if not hmac.compare_digest(password, token.password):
            raise AccessControl(
                f"{canceller} is trying to cancel a token {named} with wrong password"
            )
        return identifier

    def expired(self, now_ms: int) -> list[DelegationTokenIdentifier]:
        return [token for token, expiry in self.state.delegation_tokens.values() if expiry < now_ms]

    def _expiry(self, token: DelegationTokenIdentifier, now_ms: int) -> int:
        return min(token.max_date, now_ms + self.lifetimes.renew_interval_ms)

    def _password(self, token: DelegationTokenIdentifier) -> bytes | None:
        master = self.state.delegation_keys.get(token.master_key_id)
        if master is None or not master.key:
            return None
        return hmac.digest(master.key, write_identifier(token), self.signing.digest)

    def _named(self, token: DelegationTokenIdentifier) -> str:
        return f"({self.kind} {describe_identifier(token)})"


class MemoryIssuer:
    """An issuer whose tokens end with its process. It needs no timer: keys are replaced and expired
    tokens are removed when a token is issued."""

    def __init__(
        self,
        kind: str,
        lifetimes: TokenLifetimes,
        random: Callable[[int], bytes],
        signing: TokenSigning | None = None,
    ) -> None:
        self.state = DelegationState()
        self._rules = TokenRules(self.state, lifetimes, kind, signing or TokenSigning())
        self._random = random
        self._next_scan_ms = 0
        self._expired: list[DelegationTokenIdentifier] = []

    def issue(
        self, owner: str, renewer: str, now_ms: int, *, real_user: str = "", service: str = ""
    ) -> Token:
        """Returns a new token. `renewer` is a short name, or empty if nobody may renew."""
        if now_ms >= self._next_scan_ms:
            self._next_scan_ms = now_ms + SCAN_INTERVAL_MS
            self._expired = self._rules.expired(now_ms)
        for token in self._expired[-REMOVALS_PER_ISSUE:]:
            if (self.state.expiry_of(token) or 0) < now_ms:  # It may have been renewed since.
                self.state.remove_token(token)
        del self._expired[-REMOVALS_PER_ISSUE:]
        if key := self._rules.due_key(now_ms, self._random):
            self.state.add_key(key)
        identifier, expiry = self._rules.next_token(owner, renewer, real_user, now_ms)
        self.state.add_token(identifier, expiry)
        return self._rules.signed(identifier, service)

    def verify(self, token: Token, now_ms: int) -> TokenOwner:
        return self._rules.verify(token, now_ms)

    def renew(self, token: Token, renewer: str, now_ms: int) -> int:
        """Returns the new expiry. `renewer` is the caller's short name."""
        identifier, expiry = self._rules.renewal(token, renewer, now_ms)
        self.state.extend_token(identifier, expiry)
        return expiry

    def cancel(self, token: Token, canceller: str, short_name: str) -> None:
        self.state.remove_token(self._rules.cancellation(token, canceller, short_name))


def require_password(owner: TokenOwner, token: Token) -> None:
    """Raises InvalidToken unless the token has the password that its issuer has computed."""
    if not hmac.compare_digest(owner.password, token.password):
        described = describe_identifier(parse_identifier(token.identifier))
        raise InvalidToken(f"token ({described}) is invalid, password doesn't match")


def _wrapped(number: int) -> int:
    """Wraps a number like Java's int. A wrapped difference says which of two ids is newer."""
    return int32(uint32(number))


def _after(time_ms: int, duration_ms: int) -> int:
    return min(time_ms + duration_ms, _DATE_MAX)


def _date(time_ms: int) -> str:
    """Formats a time like Hadoop's Time.formatTime, in UTC."""
    try:
        moment = datetime.fromisoformat("1970-01-01") + timedelta(milliseconds=time_ms)
    except OverflowError:
        return str(time_ms)
    return f"{moment:%Y-%m-%d %H:%M:%S},{time_ms % 1000:03}+0000"
