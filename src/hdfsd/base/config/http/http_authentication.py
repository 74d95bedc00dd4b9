"""Data. How the HTTP server of a daemon authenticates its callers."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_accepted
from hdfsd.base.config.http.web_logins import WebLogins, handlers_of, logins_of
from hdfsd.base.config.web_addresses import WebServer

ANY_PRINCIPAL = "*"
PROXY_FILTERS = frozenset(
    {
        "org.apache.hadoop.security.authentication.server.ProxyUserAuthenticationFilterInitializer",
        "org.apache.hadoop.hdfs.web.AuthFilterInitializer",
    }
)
FILTERS = PROXY_FILTERS | {"org.apache.hadoop.security.AuthenticationFilterInitializer"}
"""The classes in hadoop.http.filter.initializers that ask for authentication."""
ANONYMOUS_KEYS = (
    "hadoop.http.authentication.simple.anonymous.allowed",
    "dfs.web.authentication.simple.anonymous.allowed",
)
KEYTAB_KEYS = (
    "hadoop.http.authentication.kerberos.keytab",
    "dfs.web.authentication.kerberos.keytab",
)
_PRINCIPAL_KEYS = (
    "hadoop.http.authentication.kerberos.principal",
    "dfs.web.authentication.kerberos.principal",
    "dfs.namenode.kerberos.internal.spnego.principal",
    "dfs.journalnode.kerberos.internal.spnego.principal",
    "dfs.secondary.namenode.kerberos.internal.spnego.principal",
    "dfs.balancer.kerberos.internal.spnego.principal",
)
_ADMIN_KEY = "hadoop.security.instrumentation.requires.admin"
_COOKIE_MS = 36_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpAuthentication:
    keytabs: tuple[str, ...]
    """The files that may have the server's keys. The first one that has them is used."""
    principals: tuple[str, ...] = ()
    """The configured principals. As in Hadoop, every `HTTP/` key of the keytab is accepted."""
    protects_pages: bool = True
    """Whether status pages need a ticket too."""
    open_paths: frozenset[str] = frozenset()
    """The status pages that never need a ticket."""
    obeys_doas: bool = True
    """Whether a proxy user may see administrators' pages in another user's name."""
    instrumentation_needs_admin: bool = False
    shows_private_names: bool = False
    """Whether status pages show the names of users and files to others than administrators."""
    secret_file: str | None = None
    cookie_kind: str = "kerberos"
    """The type in the cookie, which is `kerberos-dt` at servers that issue their own tokens."""
    cookie_ms: int = _COOKIE_MS
    cookie_domain: str | None = None
    logins: WebLogins | None = None
    """The logins for callers without a ticket."""

    @classmethod
    def of_daemon(
        cls, conf: Configuration, server: WebServer, own_keytab: str | None
    ) -> HttpAuthentication:
        """Reads the settings of a daemon of HDFS, or of HttpFS. Raises ConfigError."""
        filters = FILTERS.intersection(conf.get_list("hadoop.http.filter.initializers"))
        # Hadoop's DataNode is the only daemon that adds no filter by itself.
        is_datanode = server is WebServer.DATANODE
        wants_tickets = bool(handlers_of(conf)) or not all(
            conf.get_bool(key, True) or is_accepted(conf, key) for key in ANONYMOUS_KEYS
        )
        chosen = [conf.get_path(key) for key in KEYTAB_KEYS if _is_set(conf, key)]
        keytabs = chosen[:1] or [conf.get(KEYTAB_KEYS[0]), own_keytab]
        return cls(
            keytabs=tuple(filter(None, keytabs)),
            principals=_principals(conf, _PRINCIPAL_KEYS),
            protects_pages=wants_tickets and (bool(filters) or not is_datanode),
            open_paths=frozenset(
                conf.get_list("hadoop.http.authentication.kerberos.endpoint.whitelist")
            ),
            obeys_doas=not is_datanode or not filters.isdisjoint(PROXY_FILTERS),
            instrumentation_needs_admin=conf.get_bool(_ADMIN_KEY),
            shows_private_names=_is_set(conf, _ADMIN_KEY) and not conf.get_bool(_ADMIN_KEY),
            secret_file=conf.get("hadoop.http.authentication.signature.secret.file"),
            cookie_kind="kerberos-dt" if server is WebServer.GATEWAY else "kerberos",
            cookie_ms=conf.value("hadoop.http.authentication.token.validity"),
            cookie_domain=conf.value("hadoop.http.authentication.cookie.domain"),
            logins=logins_of(conf),
        )

    @classmethod
    def with_prefix(cls, conf: Configuration, prefix: str) -> HttpAuthentication:
        """Reads the settings of a service that has its own keys and tokens, such as those that
        begin with `hadoop.kms.authentication.`. Raises ConfigError."""
        keytab_key = f"{prefix}kerberos.keytab"
        conf.require(keytab_key, "with Kerberos, write the keytab that has the key of HTTP/HOST")
        return cls(
            keytabs=(str(conf.get_path(keytab_key)),),
            principals=_principals(conf, (f"{prefix}kerberos.principal",)),
            open_paths=frozenset(conf.get_list(f"{prefix}kerberos.endpoint.whitelist")),
            secret_file=conf.get(f"{prefix}signature.secret.file"),
            cookie_kind="kerberos-dt",
            cookie_ms=conf.get_duration_ms(f"{prefix}token.validity", "s", _COOKIE_MS),
            cookie_domain=conf.get(f"{prefix}cookie.domain"),
        )


def is_kerberos(conf: Configuration, key: str) -> bool:
    """Reads a type of authentication. Raises ConfigError for the handlers that hdfsd lacks."""
    kind = (conf.get(key) or "simple").lower()
    if kind == "simple" or is_accepted(conf, key):
        return False
    if kind != "kerberos":
        raise conf.bad_value(key, "simple or kerberos")
    return True


def _is_set(conf: Configuration, key: str) -> bool:
    return conf.source(key) != "default" and conf.get(key) is not None


def _principals(conf: Configuration, keys: tuple[str, ...]) -> tuple[str, ...]:
    found = {}
    for key in keys:
        text = conf.get(key) or ""
        # Hadoop's defaults for the internal principals refer to a key that may be unset.
        if _is_set(conf, key) and text != ANY_PRINCIPAL and not text.startswith("${"):
            if not text.startswith("HTTP/"):
                if ".internal." in key:  # Stackable writes jn/HOST, which Hadoop never uses.
                    continue
                raise conf.bad_value(
                    key, "HTTP/_HOST@REALM or *, because clients ask for HTTP/HOST"
                )
            found[text] = key
    return tuple(found)
