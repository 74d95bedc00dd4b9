"""Data. The settings of block tokens and their keys."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import AUTHENTICATION_KEY, is_accepted, uses_kerberos
from hdfsd.base.config.protection.token_signing import TokenSigning
from hdfsd.base.errors import ConfigError

ENABLE_KEY = "dfs.block.access.token.enable"
_ENCRYPT_KEY = "dfs.encrypt.data.transfer"
_TEN_HOURS_MS = 36_000_000
_TIME_MS_MAX = 1 << 50


@dataclass(frozen=True, slots=True, kw_only=True)
class BlockTokenSettings:
    """The defaults mean that blocks are accessed without tokens."""

    enabled: bool = False
    key_update_interval_ms: int = _TEN_HOURS_MS
    token_lifetime_ms: int = _TEN_HOURS_MS
    protobuf: bool = False
    """Whether new tokens have the protobuf encoding. Tokens are accepted in both encodings."""
    encrypts_transfers: bool = False
    """Whether clients get data encryption keys."""
    encryption_algorithm: str | None = None
    signing: TokenSigning = TokenSigning()  # noqa: RUF009 (it is frozen)

    @classmethod
    def from_configuration(cls, conf: Configuration) -> BlockTokenSettings:
        """Reads the settings of a NameNode or a DataNode. Raises ConfigError."""
        enabled, encrypts = _is_on(conf, ENABLE_KEY), _is_on(conf, _ENCRYPT_KEY)
        if not enabled and uses_kerberos(conf) and not is_accepted(conf, ENABLE_KEY):
            raise ConfigError(
                f"Security is enabled but block access tokens (via {ENABLE_KEY}) aren't enabled:"
                f" with {AUTHENTICATION_KEY}=kerberos, set {ENABLE_KEY}=true on all NameNodes and"
                " DataNodes"
            )
        if encrypts and not enabled:
            raise ConfigError(
                f"{_ENCRYPT_KEY}=true needs {ENABLE_KEY}=true, because the keys for the encryption"
                " are derived from those of block tokens"
            )
        signing = TokenSigning.from_configuration(conf)
        if not enabled:
            return cls(signing=signing)  # A NameNode may send keys all the same.
        return cls(
            enabled=True,
            key_update_interval_ms=_time_ms(conf, "dfs.block.access.key.update.interval"),
            token_lifetime_ms=_time_ms(conf, "dfs.block.access.token.lifetime"),
            protobuf=conf.value("dfs.block.access.token.protobuf.enable"),
            encrypts_transfers=encrypts,
            encryption_algorithm=conf.value("dfs.encrypt.data.transfer.algorithm"),
            signing=signing,
        )


def _is_on(conf: Configuration, key: str) -> bool:
    return conf.get_bool(key) and not is_accepted(conf, key)


def _time_ms(conf: Configuration, key: str) -> int:
    time_ms: int = conf.value(key)
    if not 0 < time_ms <= _TIME_MS_MAX:
        raise conf.bad_value(key, "a positive number of minutes, such as 600")
    return time_ms
