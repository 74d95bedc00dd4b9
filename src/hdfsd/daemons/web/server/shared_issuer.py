"""Driver. An issuer of delegation tokens that keeps them in ZooKeeper, for several servers.

It remembers nothing: every decision is made by TokenRules from the znodes as they are now. So a
token that one server has cancelled is refused by all at once, and none is accepted while ZooKeeper
can't be reached. Methods raise the errors of TokenRules and those of ports.znodes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace

from hdfsd.base.config.protection.token_signing import TokenSigning
from hdfsd.base.errors import StorageError
from hdfsd.base.ports.znodes import Create, Delete, Replace, Znode, Znodes
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.sasl import TokenOwner
from hdfsd.protocol.security.tokens import znode_formats as formats
from hdfsd.protocol.security.tokens.delegation import DelegationState, TokenLifetimes, TokenRules
from hdfsd.protocol.security.tokens.encoding import parse_identifier


class SharedIssuer:
    """The asynchronous counterpart of MemoryIssuer. A change that another server forestalls is
    decided again."""

    def __init__(
        self,
        znodes: Znodes,
        root: str,
        kind: str,
        lifetimes: TokenLifetimes,
        random: Callable[[int], bytes],
        signing: TokenSigning | None = None,
    ) -> None:
        self._znodes = znodes
        self._root = root
        self._kind = kind
        self._lifetimes = lifetimes
        self._random = random
        self._signing = signing or TokenSigning()
        self._counting = asyncio.Lock()

    async def issue(
        self, owner: str, renewer: str, now_ms: int, *, real_user: str = "", service: str = ""
    ) -> Token:
        while True:
            rules = await self._with_current_key(now_ms)
            rules.state.delegation_sequence_number = await self._next(formats.TOKEN_COUNTER) - 1
            identifier, expiry = rules.next_token(owner, renewer, real_user, now_ms)
            token = rules.signed(identifier, service)
            data = formats.write_stored_token(identifier, expiry, token.password)
            if await self._create(self._token_path(identifier.sequence_number), data):
                return token

    async def verify(self, token: Token, now_ms: int) -> TokenOwner:
        return (await self._load(token))[0].verify(token, now_ms)

    async def renew(self, token: Token, renewer: str, now_ms: int) -> int:
        while True:
            rules, version = await self._load(token)
            identifier, expiry = rules.renewal(token, renewer, now_ms)
            data = formats.write_stored_token(identifier, expiry, token.password)
            path = self._token_path(identifier.sequence_number)
            if await self._znodes.commit([Replace(path, data, version)]):
                return expiry

    async def cancel(self, token: Token, canceller: str, short_name: str) -> None:
        identifier = (await self._load(token))[0].cancellation(token, canceller, short_name)
        # The deletion fails only if the token is already gone.
        await self._znodes.commit([Delete(self._token_path(identifier.sequence_number))])

    async def prepare(self) -> None:
        """Creates the parents of tokens and keys, and checks that this server may read them."""
        for name in (formats.TOKENS, formats.KEYS):
            await self._znodes.ensure(f"{self._root}/{name}")
        await self._znodes.children(f"{self._root}/{formats.KEYS}")

    async def remove_expired(self, now_ms: int) -> None:
        """Deletes the expired tokens and keys. A key outlives all tokens that it has signed."""
        expiries: dict[str, Callable[[bytes], int]] = {
            formats.TOKENS: lambda data: formats.parse_stored_token(data)[1],
            formats.KEYS: lambda data: formats.parse_key(data).expiry_date,
        }
        for parent, expiry_of in expiries.items():
            for name in await self._znodes.children(f"{self._root}/{parent}"):
                path = f"{self._root}/{parent}/{name}"
                znode = await self._znodes.get(path)
                if znode is not None and parsed(path, znode, expiry_of) < now_ms:
                    # Replace checks the version, so a token that was just renewed is not deleted.
                    await self._znodes.commit([Replace(path, b"", znode.version), Delete(path)])

    async def _load(self, token: Token) -> tuple[TokenRules, int]:
        """Returns rules that know only this token and its key, and the version of its znode."""
        identifier = parse_identifier(token.identifier)
        rules = await self._with_key(identifier.master_key_id)
        path = self._token_path(identifier.sequence_number)
        if (znode := await self._znodes.get(path)) is None:
            return rules, 0
        rules.state.add_token(*parsed(path, znode, formats.parse_stored_token))
        return rules, znode.version

    async def _with_key(self, key_id: int) -> TokenRules:
        state, path = DelegationState(), self._key_path(key_id)
        if (znode := await self._znodes.get(path)) is not None:
            state.add_key(parsed(path, znode, formats.parse_key))
        return TokenRules(state, self._lifetimes, self._kind, self._signing)

    async def _with_current_key(self, now_ms: int) -> TokenRules:
        """Returns rules with the newest key of any server, or with a new key if that is too old."""
        rules = await self._with_key((await self._count(formats.KEY_COUNTER))[0])
        while (due := rules.due_key(now_ms, self._random)) is not None:
            key = replace(due, key_id=await self._next(formats.KEY_COUNTER))
            if await self._create(self._key_path(key.key_id), formats.write_key(key)):
                rules.state.add_key(key)
        return rules

    async def _count(self, counter: str) -> tuple[int, int]:
        """Returns the last number that a counter has given out, and the version of its znode."""
        path = f"{self._root}/{counter}"
        while (znode := await self._znodes.get(path)) is None:
            await self._create(path, formats.write_counter(0))
        return parsed(path, znode, formats.parse_counter), znode.version

    async def _next(self, counter: str) -> int:
        """Returns a number that no other call of any server gets."""
        while True:
            async with self._counting:
                count, version = await self._count(counter)
                data = formats.write_counter(count + 1)
                if await self._znodes.commit([Replace(f"{self._root}/{counter}", data, version)]):
                    return formats.parse_counter(data)

    async def _create(self, path: str, data: bytes) -> bool:
        """Returns False if the znode exists, or if its parent had to be created first."""
        if await self._znodes.commit([Create(path, data)]):
            return True
        await self.prepare()
        return False

    def _token_path(self, number: int) -> str:
        return f"{self._root}/{formats.TOKENS}/{formats.TOKEN_PREFIX}{number}"

    def _key_path(self, key_id: int) -> str:
        return f"{self._root}/{formats.KEYS}/{formats.KEY_PREFIX}{key_id}"


def parsed[T](path: str, znode: Znode, parse: Callable[[bytes], T]) -> T:
    """Returns the content of a znode. Raises StorageError if it has another format."""
    try:
        return parse(znode.data)
    except ValueError as error:
        raise StorageError(
            f"the znode {path} has unknown content ({error}): delete it, or use another path"
        ) from None
