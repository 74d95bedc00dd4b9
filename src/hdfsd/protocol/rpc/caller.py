"""Core. Who makes a call: the name in the connection context, and what SASL has proved."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from hdfsd.base.errors import AccessControl
from hdfsd.protocol.security.sasl import AuthMethod, Identity


@dataclass(frozen=True, slots=True)
class Caller:
    """The caller of an RPC connection or of an HTTP request. Its user names are short names."""

    user: str
    real_user: str | None
    """The user who acts for `user`, if it is another one (a proxy user)."""
    address: str
    """The IP address of the client."""
    port: int = field(default=0, compare=False)
    """The TCP port of the client; 0 if it is unknown."""
    identity: Identity | None = None
    """The proof of the caller's name; None if the caller has only named itself."""

    @property
    def auth(self) -> AuthMethod:
        return AuthMethod.SIMPLE if self.identity is None else self.identity.method

    @property
    def full_name(self) -> str:
        """Returns the principal of `user` if that is known, and otherwise the short name."""
        if self.identity is None or (self.real_user and self.auth is AuthMethod.KERBEROS):
            return self.user
        return self.identity.name

    @property
    def full_real_name(self) -> str | None:
        """Returns the principal of `real_user` if that is known, and otherwise the short name."""
        if self.identity is None or self.real_user is None:
            return self.real_user
        return self.identity.real_name or self.identity.name

    def described(self, escaped: Callable[[str], str] = str) -> str:
        """Returns the text of Hadoop's UserGroupInformation.toString, for logs and errors."""
        name, real_name = escaped(self.full_name), self.full_real_name
        if real_name is None:
            return f"{name} (auth:{self.auth})"
        own = AuthMethod.TOKEN if self.auth is AuthMethod.TOKEN else "PROXY"
        return f"{name} (auth:{own}) via {escaped(real_name)} (auth:{self.auth})"


class Origin(NamedTuple):
    """The client for which a router makes a call, and the ids that this client gave the call."""

    caller: Caller
    client_id: bytes
    call_id: int
    routed_id: bytes = b""
    """The client id for the retry cache, if the ids are those of the router's client."""


def proven_caller(
    identity: Identity, wanted: str, short_name: Callable[[str], str], address: str, port: int = 0
) -> Caller:
    """Returns the caller for a proven identity that asks to act as the user `wanted`, which is
    empty if it names none. A Kerberos caller that wants another name becomes a proxy user, whose
    right is still to be checked. Raises AccessControl or NoMatchingRule."""
    user = short_name(identity.name)
    if wanted in ("", identity.name, user):
        real_user = short_name(identity.real_name) if identity.real_name else None
        return Caller(user, real_user, address, port, identity)
    if identity.method is not AuthMethod.KERBEROS:
        raise AccessControl(
            f"Authenticated user ({identity.name}) doesn't match what the client claims to be"
            f" ({wanted})"
        )
    return Caller(short_name(wanted), user, address, port, identity)
