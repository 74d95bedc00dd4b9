"""Driver. Decides who may send administrative commands to a DataNode
(DataNode.checkSuperuserPrivilege)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection

from hdfsd.base.errors import AccessControl
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.security.sasl import AuthMethod


class Administrators:
    def __init__(
        self,
        user: str,
        supergroup: str,
        groups_of: Callable[[str], Awaitable[Collection[str]]] | None = None,
        *,
        enabled: bool = True,
    ) -> None:
        """Stores the rules. `user` is the user that the DataNode runs as, and `enabled` is
        dfs.permissions.enabled."""
        self._user = user
        self._supergroup = supergroup
        self._groups_of = groups_of
        self._enabled = enabled

    async def require(self, caller: Caller) -> None:
        """Raises AccessControl unless the caller is an administrator or permissions are
        disabled. A block token never makes an administrator, whatever user it names."""
        if caller.auth is AuthMethod.TOKEN:
            raise AccessControl("Permission denied: a block token allows no administration.")
        if not self._enabled or caller.user == self._user:
            return
        groups = await self._groups_of(caller.user) if self._groups_of is not None else ()
        if self._supergroup not in groups:
            raise AccessControl("Permission denied.")
