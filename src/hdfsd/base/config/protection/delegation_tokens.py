"""Data. The settings of a NameNode's delegation tokens."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting, uses_kerberos
from hdfsd.base.config.protection.token_signing import TokenSigning


@dataclass(frozen=True, slots=True, kw_only=True)
class DelegationTokenSettings:
    key_update_ms: int = setting("dfs.namenode.delegation.key.update-interval")
    max_lifetime_ms: int = setting("dfs.namenode.delegation.token.max-lifetime")
    renew_interval_ms: int = setting("dfs.namenode.delegation.token.renew-interval")
    signing: TokenSigning = TokenSigning()  # noqa: RUF009 (it is frozen)

    @classmethod
    def from_configuration(cls, conf: Configuration) -> DelegationTokenSettings | None:
        """Returns None if the NameNode neither issues nor accepts tokens. Raises ConfigError."""
        if uses_kerberos(conf) or conf.value("dfs.namenode.delegation.token.always-use"):
            return cls(signing=TokenSigning.from_configuration(conf), **keyed_values(cls, conf))
        return None
