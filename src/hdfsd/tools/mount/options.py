"""Core. The options of a mount, as they follow `-o` or stand in /etc/fstab."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from hdfsd.base.errors import ConfigError
from hdfsd.base.units import parse_duration_ms, parse_size_bytes

FUSE_FLAGS = frozenset(
    ("allow_other", "ro", "rw", "exec", "noexec", "nodev", "nosuid", "noatime", "noforget")
)
"""The options that libfuse or the kernel carry out."""
_OF_MOUNT_COMMAND = frozenset(
    ("", "defaults", "auto", "noauto", "user", "users", "nouser", "nofail", "_netdev", "relatime")
)
"""The options that mount(8) has carried out already."""
_ALWAYS_PASSED = ("dev", "suid")
"""The defaults that mount.fuse3 adds. HDFS has neither devices nor set-user-ID bits."""
_OPPOSITES = {"ro": "rw", "rw": "ro", "exec": "noexec", "noexec": "exec"}
_VARIABLES = {
    "conf": "HADOOP_CONF_DIR",
    "hdfs_user": "HADOOP_USER_NAME",
    "keytab": "KRB5KEYTAB",
    "principal": "KRB5PRINCIPAL",
}
TIME_MAX_MS = 86_400_000


@dataclass(slots=True)
class MountOptions:
    flags: set[str] = field(default_factory=set)
    environment: dict[str, str] = field(default_factory=dict)
    """The variables that options stand for, because /etc/fstab can't set any."""
    settings: dict[str, str] = field(default_factory=dict)
    cache_s: float = 1.0
    timeout_s: float = 60.0
    rewrite_bytes_max: int = 64 << 20
    retired: set[str] = field(default_factory=set)
    """The given options of earlier releases, which no longer have an effect."""

    @property
    def is_shared(self) -> bool:
        return "allow_other" in self.flags

    @classmethod
    def parse(cls, lists: Iterable[str]) -> MountOptions:
        """Reads lists of options with commas. Raises ConfigError."""
        found = cls()
        for option in (option for text in lists for option in text.split(",")):
            name, _, value = option.partition("=")
            if option in FUSE_FLAGS:
                found.flags.discard(_OPPOSITES.get(name, ""))
                found.flags.add(name)
            elif name in _VARIABLES and value:
                found.environment[_VARIABLES[name]] = value
            elif option == "lazy_sync":
                found.retired.add(option)
            elif name == "cache":
                found.cache_s = _number(option, _duration_ms, 0, TIME_MAX_MS) / 1000
            elif name == "timeout":
                found.timeout_s = _number(option, _duration_ms, 1, TIME_MAX_MS) / 1000
            elif name == "rewrite_limit":
                found.rewrite_bytes_max = _number(option, parse_size_bytes, 0, 1 << 40)
            elif option in _OF_MOUNT_COMMAND or option in _ALWAYS_PASSED or name.startswith("x-"):
                continue
            elif "." in name and value:
                found.settings[name] = value
            else:
                raise ConfigError(f"-o {option}: unknown option; see hdfsd mount --help")
        if ("KRB5KEYTAB" in found.environment) != ("KRB5PRINCIPAL" in found.environment):
            raise ConfigError("the options keytab and principal need each other")
        return found


def _duration_ms(text: str) -> int:
    return parse_duration_ms(text, "s")


def _number(option: str, parse: Callable[[str], int], least: int, most: int) -> int:
    try:
        number = parse(option.partition("=")[2])
    except (ValueError, OverflowError) as error:
        raise ConfigError(f"-o {option}: {error}") from None
    if not least <= number <= most:
        raise ConfigError(f"-o {option}: the value is too {'small' if number < least else 'large'}")
    return number
