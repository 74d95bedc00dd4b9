"""Data. Where several KMS or HttpFS servers share their tokens and the secret of their cookies.

The keys are those of Hadoop's ZKSignerSecretProvider and ZKDelegationTokenSecretManager.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.protection.security import Keytab, keytab_of
from hdfsd.base.config.protection.tls import KeyFile
from hdfsd.base.config.settings.failover import zookeeper_quorum
from hdfsd.base.errors import ConfigError, NotBuilt


class Switches(NamedTuple):
    """The keys with which a service turns the sharing on. Its other keys begin like these."""

    secret: str
    tokens: str


OF_KMS = Switches(
    "hadoop.kms.authentication.signer.secret.provider",
    "hadoop.kms.authentication.zk-dt-secret-manager.enable",
)
OF_HTTPFS = Switches(
    "hadoop.http.authentication.signer.secret.provider",
    "hadoop.http.authentication.zk-dt-secret-manager.enable",
)
_TIMEOUT_MS = 10_000
_COOKIE_MS = 36_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class SharedLogins:
    quorum: str
    auth_key: str
    """The key that chooses between `none` and `sasl`, for messages."""
    keytab: Keytab | None
    """The login with `sasl`. Only its principal may use the new znodes."""
    server_principal: str | None
    truststore: KeyFile | None
    """The certificates of the ZooKeeper servers, or None without TLS."""
    keystore: KeyFile | None
    session_ms: int
    patience_ms: int
    secret_path: str | None
    """The znode with the secrets of cookies, or None if they are not kept in ZooKeeper."""
    secret_ms: int
    """The time for which one secret signs cookies."""
    tokens_path: str | None
    """The parent of the znodes of tokens, or None if tokens stay in memory."""

    @classmethod
    def of_service(cls, conf: Configuration, keys: Switches) -> SharedLogins | None:
        """Returns None if nothing is kept in ZooKeeper. Raises ConfigError or NotBuilt."""
        prefix = keys.secret.partition("signer.")[0]
        signer, tokens = f"{keys.secret}.zookeeper.", keys.tokens.removesuffix("enable")
        shares_secret = _shares_secret(conf, keys.secret)
        shares_tokens = conf.get_bool(keys.tokens)
        # As in Hadoop, the tokens use the connection of the signer if that has one.
        if shares_secret:
            own, quorum_key, auth_key = signer, f"{signer}connection.string", f"{signer}auth.type"
        elif shares_tokens:
            own, quorum_key, auth_key = tokens, f"{tokens}zkConnectionString", f"{tokens}zkAuthType"
        else:
            return None
        # Hadoop's default for the signer, none, would let anybody sign the cookie of any user.
        if shares_secret and conf.get(f"{own}kerberos.keytab"):
            conf = conf.with_defaults({auth_key: "sasl"})
        elif conf.source(auth_key) == "default" and (
            not shares_secret or _checks_logins(conf, prefix)
        ):
            raise ConfigError(
                f"{auth_key} is not set: write sasl, or none if only trusted users can reach"
                " ZooKeeper"
            )
        conf.require(quorum_key, "write the ZooKeeper servers as HOST:PORT,HOST:PORT,HOST:PORT")
        has_tls = conf.get_bool(f"{own}ssl.enabled", False)
        if has_tls:
            conf.require(f"{own}ssl.truststore.location", "name the certificates to trust")
        if shares_secret:
            conf.require(f"{signer}path", "write a znode such as /kms/signature-secret")
        working_path = _znode(conf, f"{tokens}znodeWorkingPath", "zkdtsm")
        return cls(
            quorum=str(zookeeper_quorum(conf, quorum_key)),
            auth_key=auth_key,
            keytab=_keytab(conf, own, auth_key),
            server_principal=conf.get(f"{tokens}kerberos.server.principal"),
            truststore=_store(conf, f"{own}ssl.truststore") if has_tls else None,
            keystore=_store(conf, f"{own}ssl.keystore") if has_tls else None,
            session_ms=_time_ms(conf, f"{tokens}zkSessionTimeout", "ms", _TIMEOUT_MS),
            patience_ms=_time_ms(conf, f"{tokens}zkConnectionTimeout", "ms", _TIMEOUT_MS),
            secret_path=_znode(conf, f"{signer}path", "") if shares_secret else None,
            secret_ms=_time_ms(conf, f"{prefix}token.validity", "s", _COOKIE_MS),
            tokens_path=f"{working_path}/ZKDTSMRoot" if shares_tokens else None,
        )


def _shares_secret(conf: Configuration, key: str) -> bool:
    name = conf.get(key) or "file"
    if name.lower() == "zookeeper" or name.endswith(".ZKSignerSecretProvider"):
        return True
    own = (".FileSignerSecretProvider", ".RandomSignerSecretProvider")
    if name.lower() in ("file", "random") or name.endswith(own):
        return False
    raise NotBuilt(
        f"{key}={name} ({conf.place(key)}) is not implemented: write file, random or zookeeper"
    )


def _checks_logins(conf: Configuration, prefix: str) -> bool:
    return uses_kerberos(conf) or (conf.get(f"{prefix}type") or "simple").lower() != "simple"


def _keytab(conf: Configuration, own: str, auth_key: str) -> Keytab | None:
    kind = (conf.get(auth_key) or "none").lower()
    if kind not in ("none", "sasl"):
        raise conf.bad_value(auth_key, "sasl or none")
    if kind == "none":
        return None
    return keytab_of(conf, f"{own}kerberos.principal", f"{own}kerberos.keytab", "")


def _store(conf: Configuration, key: str) -> KeyFile | None:
    path = conf.get_path(f"{key}.location")
    return None if path is None else KeyFile(key, path, conf.get(f"{key}.password") or "")


def _znode(conf: Configuration, key: str, default: str) -> str:
    parts = (conf.get_path(key) or default).strip("/").split("/")
    if not {"", ".", ".."}.isdisjoint(parts):
        raise conf.bad_value(key, "the path of a znode below the root")
    return "/" + "/".join(parts)


def _time_ms(conf: Configuration, key: str, unit: str, default_ms: int) -> int:
    time_ms = conf.get_duration_ms(key, unit, default_ms)
    if time_ms < 1:
        raise conf.bad_value(key, "at least 1")
    return time_ms
