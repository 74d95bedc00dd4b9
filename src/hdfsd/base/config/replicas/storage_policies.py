"""Data. The settings of storage policies and of their satisfier."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import default_of, is_accepted, keyed_values, setting
from hdfsd.base.errors import NotBuilt

POLICY_NAMES = ("HOT", "WARM", "COLD", "ALL_SSD", "ONE_SSD", "ALL_NVDIMM", "LAZY_PERSIST")
NO_PROVIDED = "the storage policy PROVIDED needs provided storage, which hdfsd does not implement"
DEFAULT_KEY = "dfs.storage.default.policy"
MODE_KEY = "dfs.storage.policy.satisfier.mode"
SUPERUSER_KEY = "dfs.storage.policy.permissions.superuser-only"


@dataclass(frozen=True, slots=True, kw_only=True)
class PolicySettings:
    """The NameNode's settings of storage policies."""

    enabled: bool = setting("dfs.storage.policy.enabled")
    default_policy: str = default_of(DEFAULT_KEY)
    superuser_only: bool = False
    type_quotas_enabled: bool = setting("dfs.quota.by.storage.type.enabled")
    has_satisfier: bool = False
    satisfier_paths_max: int = setting("dfs.storage.policy.satisfier.max.outstanding.paths")
    scrub_interval_ms: int = setting("dfs.namenode.lazypersist.file.scrub.interval.sec")
    """The time between two searches for lost LAZY_PERSIST files; 0 turns them off."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> PolicySettings:
        return cls(
            default_policy=_default_policy(conf),
            superuser_only=conf.value(SUPERUSER_KEY) and not is_accepted(conf, SUPERUSER_KEY),
            has_satisfier=has_satisfier(conf),
            **keyed_values(cls, conf),
        )


def _default_policy(conf: Configuration) -> str:
    key = DEFAULT_KEY
    name = str(conf.value(key)).upper()
    if name == "PROVIDED":
        raise NotBuilt(f"{key}={name} ({conf.place(key)}): {NO_PROVIDED}")
    if name not in POLICY_NAMES:
        raise conf.bad_value(key, f"one of {', '.join(POLICY_NAMES)}")
    return name


def has_satisfier(conf: Configuration) -> bool:
    """Returns whether an external satisfier is configured. Raises ConfigError."""
    mode = str(conf.value(MODE_KEY)).lower()
    if mode not in ("none", "external"):
        raise conf.bad_value(MODE_KEY, "none or external")
    return mode == "external"
