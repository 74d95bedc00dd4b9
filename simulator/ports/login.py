"""Driver. The login of a simulated process (ports.login): tokens work, and Kerberos is off."""

from __future__ import annotations

from collections.abc import Collection

from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.errors import KerberosFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.login import KerberosContext
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.kerberos.names import NameRules

_NO_KERBEROS = "the simulator has no Kerberos"


class SimLogin:
    def __init__(self, dice: Dice, user: str = "hdfs") -> None:
        self.settings = SecuritySettings()
        self.principal = ""
        self.user = user
        self.real_user: str | None = None
        self.token: Token | None = None
        """The delegation token with which this process calls every NameNode."""
        self._dice = dice

    def short_name(self, principal: str) -> str:
        return NameRules(self.settings.name_rules).short_name(principal, "")

    def random(self, count: int) -> bytes:
        return self._dice.token(count)

    def token_for(self, address: Address) -> Token | None:
        return self.token

    async def names_of(self, host: str) -> Collection[str]:
        return (host,)

    async def initiate(
        self, service: str, *, spnego: bool = False
    ) -> tuple[KerberosContext, bytes]:
        raise KerberosFailed(_NO_KERBEROS)

    def replaces_ticket(self, refused: KerberosContext) -> bool:
        return False

    def realm_of(self, host: str) -> str:
        return ""

    async def source_address(self) -> str:
        return ""

    def accept(self) -> KerberosContext:
        raise KerberosFailed(_NO_KERBEROS)
