"""Driver. The secrets of cookies that several servers keep in one znode, and replace regularly.

Whichever server first finds the current secret too old replaces it with the following one, which
all servers already know. Source: Hadoop's ZKSignerSecretProvider.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from hdfsd.base.ports.znodes import Create, Replace, Znodes
from hdfsd.daemons.web.server.shared_issuer import parsed
from hdfsd.protocol.security.tokens.znode_formats import CookieSecrets, parse_secrets, write_secrets

SECRET_BYTES = 32


class SharedSecrets:
    def __init__(
        self, znodes: Znodes, path: str, period_ms: int, random: Callable[[int], bytes]
    ) -> None:
        """Creates the secrets. Until the first `refresh`, only this server knows them."""
        self._znodes = znodes
        self._path = path
        self._period_ms = period_ms
        self._random = random
        self._known = CookieSecrets(random(SECRET_BYTES), random(SECRET_BYTES), b"", 0)

    def accepted(self) -> Sequence[bytes]:
        """Returns the secret that signs new cookies, and then the others that are valid. The
        following one is among them, because another server may already use it."""
        known = self._known
        return [secret for secret in (known.current, known.previous, known.following) if secret]

    async def refresh(self, now_ms: int) -> int:
        """Reads the secrets, and creates or replaces them if that is due. Returns the time of their
        next change. Raises the errors of ports.znodes."""
        while True:
            znode = await self._znodes.get(self._path)
            if znode is None:
                first = replace(self._known, change_ms=now_ms + self._period_ms)
                await self._znodes.ensure(self._path.rpartition("/")[0] or "/")
                await self._znodes.commit([Create(self._path, write_secrets(first))])
                continue
            self._known = known = parsed(self._path, znode, parse_secrets)
            if now_ms < known.change_ms:
                return known.change_ms
            # The times of changes keep their rhythm, which Hadoop's servers follow by themselves.
            change_ms = now_ms + self._period_ms - (now_ms - known.change_ms) % self._period_ms
            new = CookieSecrets(
                self._random(SECRET_BYTES), known.following, known.current, change_ms
            )
            await self._znodes.commit([Replace(self._path, write_secrets(new), znode.version)])
