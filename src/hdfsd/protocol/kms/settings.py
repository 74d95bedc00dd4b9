"""Data. The settings of `hdfsd kms`, typed, and checked before it starts."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting, uses_kerberos
from hdfsd.base.config.http.http_authentication import KEYTAB_KEYS, is_kerberos
from hdfsd.base.config.web_addresses import web_address
from hdfsd.base.errors import NotBuilt
from hdfsd.base.ids import Address

PREFIX = "hadoop.kms.authentication."
TYPE_KEY = "hadoop.kms.authentication.type"
STORE_KEY = "hadoop.kms.key.provider.uri"
PASSWORD_FILE_KEY = "hadoop.security.keystore.java-keystore-provider.password-file"


@dataclass(frozen=True, slots=True, kw_only=True)
class KmsSettings:
    http: Address
    store_uri: str
    store_path: str
    kerberos: bool
    keeps_realms: bool
    name_rules: str = setting("hadoop.kms.authentication.kerberos.name.rules")
    checks_keys: bool = setting("hadoop.kms.key.authorization.enable")
    default_cipher: str = setting("hadoop.security.key.default.cipher")
    default_bits: int = setting("hadoop.security.key.default.bitlength")
    token_key_update_ms: int = setting(
        "hadoop.kms.authentication.delegation-token.update-interval.sec"
    )
    token_max_lifetime_ms: int = setting(
        "hadoop.kms.authentication.delegation-token.max-lifetime.sec"
    )
    token_renew_interval_ms: int = setting(
        "hadoop.kms.authentication.delegation-token.renew-interval.sec"
    )

    @classmethod
    def from_configuration(cls, conf: Configuration) -> KmsSettings:
        """Reads a configuration that includes kms-site.xml. Raises ConfigError or NotBuilt."""
        key = "hadoop.kms.authentication.kerberos.name.rules.mechanism"
        if (mechanism := conf.value(key).lower()) not in ("hadoop", "mit"):
            raise conf.bad_value(key, "hadoop or MIT")
        uri = conf.get_path(STORE_KEY) or ""
        return cls(
            http=_address(conf),
            store_uri=uri,
            store_path=_store_path(conf, uri),
            kerberos=is_kerberos(conf, TYPE_KEY),
            keeps_realms=mechanism == "mit",
            **keyed_values(cls, conf),
        )


def with_secure_defaults(conf: Configuration) -> Configuration:
    """Makes a KMS ask for tickets if its site has Kerberos and does not set its type. It then has
    the keytab and the name rules of the site's other web servers, and pages for probes."""
    if not uses_kerberos(conf) or conf.source(TYPE_KEY) != "default":
        return conf
    keytabs = (conf.get_raw(key) for key in KEYTAB_KEYS if conf.source(key) != "default")
    defaults = {
        "type": "kerberos",
        "kerberos.keytab": next(keytabs, None),
        "kerberos.name.rules": conf.get_raw("hadoop.security.auth_to_local"),
        "kerberos.name.rules.mechanism": conf.get_raw("hadoop.security.auth_to_local.mechanism"),
        "kerberos.endpoint.whitelist": "/isReady,/jmx,/metrics,/prom",
    }
    return conf.with_defaults({PREFIX + key: text for key, text in defaults.items() if text})


def _address(conf: Configuration) -> Address:
    key = "hadoop.kms.http.port"
    port = conf.value(key)
    if not 0 <= port <= 65535:
        raise conf.bad_value(key, "a port number")
    tls = conf.value("hadoop.kms.ssl.enabled")
    return web_address(str(conf.value("hadoop.kms.http.host")), port, tls=tls)


def _store_path(conf: Configuration, uri: str) -> str:
    scheme, authority, path = uris.parse(uri)
    example = "jceks://file@/var/lib/hdfsd/kms.keystore"
    if not scheme or not path.strip("/"):
        raise conf.bad_value(STORE_KEY, f"the URI of a file, such as {example}")
    if scheme.lower() not in ("jceks", "localjceks") or authority not in ("file", "file@"):
        raise NotBuilt(
            f"{STORE_KEY}={uri} ({conf.place(STORE_KEY)}): `hdfsd kms` keeps keys only in a local"
            f" file, such as {example}"
        )
    return uris.file_path(uri)
