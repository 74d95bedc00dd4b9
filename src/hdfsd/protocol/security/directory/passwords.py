"""Core. The name and password of HTTP's Basic scheme (RFC 7617), and the account that they name."""

from __future__ import annotations

import base64
from dataclasses import dataclass, field

from hdfsd.base.config.http.web_logins import PasswordLogin
from hdfsd.base.errors import AccessControl
from hdfsd.protocol.security.directory.ldap_text import escaped

NAME_MAX = 256


@dataclass(frozen=True, slots=True)
class Account:
    name: str
    """The user's name, with the domain if there is one."""
    bind_name: str
    """The name under which the directory checks the password."""
    password: str = field(repr=False)


def account_in(header: str, settings: PasswordLogin) -> Account | None:
    """Returns the account in an Authorization header, or None if the header has another scheme.
    Raises AccessControl for credentials that must not reach the directory."""
    scheme, _, encoded = header.strip().partition(" ")
    if scheme.lower() != "basic":
        return None
    try:
        name, _, password = base64.b64decode(encoded.strip(), validate=True).decode().partition(":")
    except ValueError:
        raise AccessControl("The name and password are not UTF-8 in base 64") from None
    # Directories ignore surplus blanks, so such names would give one account several users.
    if not is_user_name(name) or name != " ".join(name.split()):
        raise AccessControl("The user name is empty or malformed")
    # A directory treats an empty password as an anonymous login, and reports success. Some
    # directories end the password at a zero byte.
    if not password or "\0" in password:
        raise AccessControl("The password is empty or has a zero byte")
    if settings.base is not None:
        return Account(name, f"uid={escaped(name)},{settings.base}", password)
    if "@" not in name and "/" not in name:
        name = f"{name}@{settings.domain}"
    return Account(name, name, password)


def is_user_name(name: str) -> bool:
    return 0 < len(name) <= NAME_MAX and name.isprintable()
