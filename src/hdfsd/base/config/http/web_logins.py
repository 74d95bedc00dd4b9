"""Data. The logins that a web server accepts besides Kerberos: LDAP passwords and single sign-on.

The keys are those of Hadoop's LdapAuthenticationHandler, MultiSchemeAuthenticationHandler and
JWTRedirectAuthenticationHandler.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_accepted, keyed_values, setting
from hdfsd.base.config.protection.ldap import (
    LdapConnection,
    java_checks_host_name,
    java_keystore,
    java_truststore,
    java_versions,
    servers_of,
)
from hdfsd.base.errors import ConfigError

TYPE_KEY = "hadoop.http.authentication.type"
SCHEMES_KEY = "hadoop.http.authentication.multi-scheme-auth-handler.schemes"
PUBLIC_KEY = "hadoop.http.authentication.public.key.pem"
SIMPLE, KERBEROS, LDAP, MULTI_SCHEME, JWT = "simple", "kerberos", "ldap", "multi-scheme", "jwt"
_SERVER = "org.apache.hadoop.security.authentication.server."
_WITH_TOKENS = "org.apache.hadoop.security.token.delegation.web."
JWT_HANDLER = f"{_SERVER}JWTRedirectAuthenticationHandler"
_TYPES = {
    **{name: name for name in (SIMPLE, KERBEROS, LDAP, MULTI_SCHEME)},
    f"{_SERVER}KerberosAuthenticationHandler".lower(): KERBEROS,
    f"{_SERVER}LdapAuthenticationHandler".lower(): LDAP,
    f"{_SERVER}MultiSchemeAuthenticationHandler".lower(): MULTI_SCHEME,
    f"{_WITH_TOKENS}MultiSchemeDelegationTokenAuthenticationHandler".lower(): MULTI_SCHEME,
    JWT_HANDLER.lower(): JWT,
}
_SCHEMES = {
    "basic": ("hadoop.http.authentication.multi-scheme-auth-handler.schemes.basic.handler", LDAP),
    "negotiate": (
        "hadoop.http.authentication.multi-scheme-auth-handler.schemes.negotiate.handler",
        KERBEROS,
    ),
}
"""The key that names the handler of each scheme, and the only handler that hdfsd has for it."""
DIRECTORY_MS = 10_000
"""The wait for a connection to the directory, and for its answer. Hadoop waits without a limit."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PasswordLogin:
    connection: LdapConnection
    base: str | None
    """The entry below which users are named `uid=NAME`."""
    domain: str | None
    """The domain of Active Directory, in which users are named `NAME@DOMAIN`."""
    gets_tokens: bool = True
    """Whether such a user may get and renew delegation tokens."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> PasswordLogin:
        """Reads the settings. Raises ConfigError."""
        base_key = "hadoop.http.authentication.ldap.basedn"
        domain_key = "hadoop.http.authentication.ldap.binddomain"
        start_key = "hadoop.http.authentication.ldap.enablestarttls"
        connection = LdapConnection(
            servers=servers_of(conf, "hadoop.http.authentication.ldap.providerurl"),
            connect_ms=DIRECTORY_MS,
            read_ms=DIRECTORY_MS,
            starts_tls=conf.get_bool(start_key),
            # Java's property concerns only ldaps://, and not StartTLS.
            checks_host_name=(conf.get_bool(start_key) or java_checks_host_name(conf))
            and not conf.get_bool("hadoop.http.authentication.ldap.hostname.verification.disable"),
            truststore=java_truststore(conf),
            keystore=java_keystore(conf),
            versions=java_versions(conf),
        )
        if connection.starts_tls and any(server.uses_tls for server in connection.servers):
            raise conf.bad_value(start_key, "false, because ldaps:// has TLS from the start")
        base, domain = conf.get(base_key), conf.get(domain_key)
        if (base is None) == (domain is None):
            raise ConfigError(f"set either {base_key} or, for Active Directory, {domain_key}")
        schemes = conf.get_list(
            "hadoop.http.authentication.multi-scheme-auth-handler.delegation.schemes"
        )
        gets_tokens = not schemes or "basic" in map(str.lower, schemes)
        return cls(connection=connection, base=base, domain=domain, gets_tokens=gets_tokens)


@dataclass(frozen=True, slots=True, kw_only=True)
class SingleSignOn:
    provider_url: str
    public_key: str
    """The provider's certificate or public key in base 64, with or without the lines of PEM."""
    audiences: tuple[str, ...] = setting(
        "hadoop.http.authentication.expected.jwt.audiences", unset=()
    )
    cookie_name: str = setting("hadoop.http.authentication.jwt.cookie.name")
    non_browsers: tuple[str, ...] = setting(
        "hadoop.http.authentication.alt-kerberos.non-browser.user-agents"
    )

    @classmethod
    def from_configuration(cls, conf: Configuration) -> SingleSignOn:
        """Reads the settings. Raises ConfigError."""
        url_key = "hadoop.http.authentication.authentication.provider.url"
        url = conf.require(url_key, "write the URL at which browsers sign on")
        if not re.fullmatch(r"https?://\S+", url, re.IGNORECASE):
            raise conf.bad_value(
                url_key, "a URL such as https://HOST/gateway/knoxsso/api/v1/websso"
            )
        public_key = conf.require(PUBLIC_KEY, "write the certificate of the provider of sign-on")
        return cls(**keyed_values(cls, conf), provider_url=url, public_key=public_key)


WebLogins = PasswordLogin | SingleSignOn


def logins_of(conf: Configuration) -> WebLogins | None:
    """Reads the settings; returns None if there are no such logins. Raises ConfigError."""
    handlers = handlers_of(conf)
    if LDAP in handlers:
        return PasswordLogin.from_configuration(conf)
    return SingleSignOn.from_configuration(conf) if JWT in handlers else None


def handlers_of(conf: Configuration) -> frozenset[str]:
    """Returns those of KERBEROS, LDAP and JWT that the type of authentication asks for. Raises
    ConfigError for the handlers that hdfsd lacks."""
    kind = _type_of(conf, TYPE_KEY)
    if kind == SIMPLE or is_accepted(conf, TYPE_KEY):
        return frozenset()
    if kind is None:
        raise conf.bad_value(TYPE_KEY, f"simple or kerberos, ldap, multi-scheme or {JWT_HANDLER}")
    if kind != MULTI_SCHEME:
        return frozenset({kind})
    schemes = [scheme.lower() for scheme in conf.get_list(SCHEMES_KEY)]
    if not schemes or not _SCHEMES.keys() >= set(schemes):
        raise conf.bad_value(SCHEMES_KEY, "basic, negotiate or both")
    for key, handler in map(_SCHEMES.__getitem__, schemes):
        if _type_of(conf, key) != handler:
            raise conf.bad_value(key, handler)
    return frozenset(_SCHEMES[scheme][1] for scheme in schemes)


def works_without_kerberos(conf: Configuration) -> bool:
    """Returns whether web servers ask for a login that needs no Kerberos, and for no other."""
    kind = _type_of(conf, TYPE_KEY)
    if is_accepted(conf, TYPE_KEY):
        return False
    if kind == MULTI_SCHEME:
        return "negotiate" not in map(str.lower, conf.get_list(SCHEMES_KEY))
    return kind in (LDAP, JWT)


def _type_of(conf: Configuration, key: str) -> str | None:
    return _TYPES.get((conf.get(key) or SIMPLE).lower())
