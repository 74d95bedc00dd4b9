"""Driver. The delegation tokens of a NameNode: it turns the decisions of security.tokens.delegation
into edits. Like every reply, a new token is sent only when its edit is durable (P6)."""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Generator

from hdfsd.base.config.protection.delegation_tokens import DelegationTokenSettings
from hdfsd.base.config.protection.token_signing import TokenSigning
from hdfsd.base.errors import AccessControl, InvalidToken, IOFault, RetriableError
from hdfsd.base.ports.login import Login
from hdfsd.base.priorities import Priority
from hdfsd.base.tokens import DelegationTokenIdentifier, Token
from hdfsd.journal.editlog import ops
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.write_replies import token_issued
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.sasl import AuthMethod, TokenOwner
from hdfsd.protocol.security.tokens.delegation import SCAN_INTERVAL_MS, TokenLifetimes, TokenRules
from hdfsd.protocol.security.tokens.encoding import HDFS_KIND, parse_identifier
from hdfsd.protocol.wire.messages import security

log = logging.getLogger(__name__)

CHECK_INTERVAL_MS = 5_000


class DelegationTokens:
    def __init__(
        self,
        context: HandlerContext,
        settings: DelegationTokenSettings | None = None,
        login: Login | None = None,
    ) -> None:
        """Creates the issuer, which issues tokens only if it has both settings and a login."""
        self._context = context
        self._login = None if settings is None else login
        lifetimes, signing = TokenLifetimes(), TokenSigning()
        if settings is not None:
            signing = settings.signing
            lifetimes = TokenLifetimes(
                settings.key_update_ms, settings.max_lifetime_ms, settings.renew_interval_ms
            )
        self._rules = TokenRules(context.state.namespace.retained, lifetimes, HDFS_KIND, signing)
        self._cancelled: deque[tuple[int, DelegationTokenIdentifier]] = deque()
        """The cancelled tokens whose edits may not be durable yet, each after its txid."""

    @property
    def is_enabled(self) -> bool:
        return self._login is not None

    def short_name(self, name: str) -> str:
        """Applies the rules for user names. Raises NoMatchingRule."""
        return self._login.short_name(name) if self._login is not None and name else name

    def issue(self, call: Call, renewer: str) -> Token | None:
        """Returns a new token of the caller, or None if tokens are not in use."""
        if not self.is_enabled:
            return None
        context, caller = self._context, call.caller
        earlier: security.GetDelegationTokenResponseProto | None = context.earlier(call)
        if earlier is not None:
            return self._issued_again(parse_identifier(earlier.token.identifier), caller)
        context.refuse_in_safe_mode("Cannot issue delegation token")
        self._require_kerberos(caller, "issued")
        self._roll_key()
        identifier, expiry = self._rules.next_token(
            caller.full_name,
            self.short_name(renewer),
            caller.full_real_name or "",
            context.clock.wall_ms(),
        )
        context.commit_call(call, [ops.GetDelegationTokenOp(identifier, expiry)])
        context.remember(call, token_issued(identifier))
        context.state.edit_counts.tokens_issued += 1
        return self._rules.signed(identifier)

    def _issued_again(self, identifier: DelegationTokenIdentifier, caller: Caller) -> Token:
        """Signs the token of a repeated call, unless somebody else has used that call's ids."""
        self._require_kerberos(caller, "issued")
        names = caller.full_name, caller.full_real_name or ""
        if names != (identifier.owner, identifier.real_user):
            raise AccessControl(f"{caller.full_name} repeats another user's request for a token")
        if identifier.master_key_id not in self._rules.state.delegation_keys:
            raise InvalidToken("The token of this call has been cancelled")
        return self._rules.signed(identifier)

    def renew(self, call: Call, token: Token) -> security.RenewDelegationTokenResponseProto:
        context, caller = self._context, call.caller
        context.refuse_in_safe_mode("Cannot renew delegation token")
        self._require_kerberos(caller, "renewed")
        identifier, expiry = self._rules.renewal(token, caller.user, context.clock.wall_ms())
        reply = security.RenewDelegationTokenResponseProto(newExpiryTime=expiry)
        context.commit_call(call, [ops.RenewDelegationTokenOp(identifier, expiry)], reply)
        context.state.edit_counts.tokens_renewed += 1
        return reply

    def cancel(self, call: Call, token: Token) -> None:
        context, caller = self._context, call.caller
        context.refuse_in_safe_mode("Cannot cancel delegation token")
        identifier = self._rules.cancellation(token, caller.full_name, caller.user)
        context.commit_call(call, [ops.CancelDelegationTokenOp(identifier)])
        context.state.edit_counts.tokens_cancelled += 1
        self._forget_durable()
        self._cancelled.append((context.state.applied_txid, identifier))

    def owner_of(self, identifier: bytes) -> TokenOwner:
        """Returns the owner of a token that is valid in this NameNode's state. Raises InvalidToken,
        or RetriableError while the token's cancellation could still be lost (P6)."""
        try:
            return self._rules.owner_of(identifier, self._context.clock.wall_ms())
        except InvalidToken:
            self._forget_durable()
            token = parse_identifier(identifier)
            if any(cancelled == token for _, cancelled in self._cancelled):
                raise RetriableError("The token is being cancelled") from None
            raise

    async def run(self) -> None:
        """Replaces the master key and removes expired tokens, whenever this NameNode may write."""
        context, lifetimes = self._context, self._rules.lifetimes
        scan_interval_ms = min(SCAN_INTERVAL_MS, lifetimes.renew_interval_ms)
        interval_ms = max(100, min(CHECK_INTERVAL_MS, lifetimes.key_update_ms, scan_interval_ms))
        next_scan_ms = 0
        while self.is_enabled:
            await asyncio.sleep(interval_ms / 1000)
            if context.state.is_serving:
                self._roll_key()
                if context.clock.now_ms() >= next_scan_ms:
                    next_scan_ms = context.clock.now_ms() + scan_interval_ms
                    await run_in_steps(self.remove_expired(), context.state, Priority.HOUSEKEEPING)

    def remove_expired(self) -> Generator[None]:
        """Cancels the expired tokens in steps."""
        context, now_ms = self._context, self._context.clock.wall_ms()
        expired, step = (
            self._rules.expired(now_ms),
            context.state.namespace.sizes.expired_tokens_step,
        )
        if expired:
            log.info("removing %d expired delegation tokens", len(expired))
        while expired and context.state.is_serving:
            context.commit(
                [
                    ops.CancelDelegationTokenOp(token)
                    for token in expired[:step]
                    # A token may have been renewed or cancelled since the first step.
                    if (self._rules.state.expiry_of(token) or now_ms) < now_ms
                ]
            )
            del expired[:step]  # Freeing all tokens at the end would take long.
            yield

    def _roll_key(self) -> None:
        assert self._login is not None
        key = self._rules.due_key(self._context.clock.wall_ms(), self._login.random)
        if key is not None:
            self._context.commit([ops.UpdateMasterKeyOp(key)])
            log.info("master key %d signs the new delegation tokens", key.key_id)

    def _require_kerberos(self, caller: Caller, action: str) -> None:
        """Refuses the holder of a token, who could otherwise keep its access for ever."""
        login = self._login
        if login is not None and login.settings.kerberos and caller.auth is not AuthMethod.KERBEROS:
            raise IOFault(
                f"Delegation Token can be {action} only with kerberos or web authentication"
            )

    def _forget_durable(self) -> None:
        edit_log, cancelled = self._context.state.log, self._cancelled
        while cancelled and (edit_log is None or cancelled[0][0] <= edit_log.durable_txid):
            cancelled.popleft()
