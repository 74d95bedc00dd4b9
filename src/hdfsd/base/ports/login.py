"""Data. The identity of a process, with which its connections authenticate in both directions.

Kerberos errors are raised as KerberosFailed, whose text names the cause and the cure.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Protocol

from hdfsd.base import native
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token


class KerberosContext(Protocol):
    """One end of a security context of GSSAPI. Its methods never wait for the network."""

    @property
    def is_complete(self) -> bool: ...

    @property
    def peer(self) -> str:
        """Returns the client's full principal, once the context is complete."""
        ...

    def step(self, token: bytes) -> bytes:
        """Takes the peer's token and returns the answer, which may be empty."""
        ...

    def wrap(self, data: bytes, *, encrypt: bool) -> bytes: ...

    def unwrap(self, token: bytes) -> tuple[bytes, bool]:
        """Returns the data and whether it was encrypted. A token that was altered, repeated or
        sent out of order is refused."""
        ...

    def native_privacy(self, sent: bytes, received: bytes) -> native.extension.Privacy | None:
        """Returns the extension's replacement for `wrap` and `unwrap` after their last tokens, or
        None if it has none for this context's encryption type."""
        ...


class Login(Protocol):
    @property
    def settings(self) -> SecuritySettings: ...

    @property
    def principal(self) -> str:
        """Returns the full principal of this process, or "" if it has no Kerberos credentials."""
        ...

    @property
    def user(self) -> str:
        """Returns the user name that servers see."""
        ...

    @property
    def real_user(self) -> str | None:
        """Returns this process's own name if it acts for `user` as a proxy, and otherwise None."""
        ...

    def short_name(self, principal: str) -> str:
        """Applies hadoop.security.auth_to_local. Raises NoMatchingRule."""
        ...

    def random(self, count: int) -> bytes:
        """Returns bytes that nobody can guess."""
        ...

    def token_for(self, address: Address) -> Token | None:
        """Returns this process's delegation token for the NameNode at an RPC address, if any."""
        ...

    async def names_of(self, host: str) -> Collection[str]:
        """Returns the lower-case names that `_HOST` may stand for on a host."""
        ...

    async def initiate(
        self, service: str, *, spnego: bool = False
    ) -> tuple[KerberosContext, bytes]:
        """Begins a context with a service principal, and returns it with its first token. A
        principal that ends with `@` leaves the realm to Kerberos. Raises ConnectFailed if the KDC
        is needed and can't be reached."""
        ...

    def replaces_ticket(self, refused: KerberosContext) -> bool:
        """Notes that a server has refused the ticket of a context, as it does once it has a new
        key. Returns whether the next context will have another ticket."""
        ...

    def realm_of(self, host: str) -> str:
        """Returns the realm that krb5.conf gives a host, or "" if it gives none."""
        ...

    async def source_address(self) -> str:
        """Returns the address from which this process connects, or "" if any will do. Servers
        compare a daemon's address with the host in its principal."""
        ...

    def accept(self) -> KerberosContext:
        """Returns the server's end of a new context for the principal of this daemon."""
        ...
