"""Data. The sources of users' groups: this machine, LDAP directories, or several of them.

The keys are those of Hadoop's LdapGroupsMapping, RuleBasedLdapGroupsMapping and
CompositeGroupsMapping.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_accepted, keyed_values, setting
from hdfsd.base.config.protection.ldap import (
    LdapConnection,
    Password,
    Store,
    java_checks_host_name,
    java_keystore,
    java_truststore,
    java_versions,
    servers_of,
)
from hdfsd.base.java.ldap_syntax import standard_base, standard_filter

MAPPING_KEY = "hadoop.security.group.mapping"
PROVIDERS_KEY = "hadoop.security.group.mapping.providers"
PROVIDER_PREFIX = f"{MAPPING_KEY}.provider."
LDAP = f"{MAPPING_KEY}.ldap."
USER_DN = "userdn"
"""The word in `group.search.filter.pattern` that stands for the name of the user's entry."""
_BIND_PASSWORD = (
    "hadoop.security.group.mapping.ldap.bind.password",
    "hadoop.security.group.mapping.ldap.bind.password.file",
    "hadoop.security.group.mapping.ldap.bind.password.alias",
)
_KEYSTORE = (
    "hadoop.security.group.mapping.ldap.ssl.keystore",
    "hadoop.security.group.mapping.ldap.ssl.keystore.password",
    "hadoop.security.group.mapping.ldap.ssl.keystore.password.file",
)
_TRUSTSTORE = (
    "hadoop.security.group.mapping.ldap.ssl.truststore",
    "hadoop.security.group.mapping.ldap.ssl.truststore.password",
    "hadoop.security.group.mapping.ldap.ssl.truststore.password.file",
)


class Kind(Enum):
    MACHINE = auto()
    NO_GROUPS = auto()
    LDAP = auto()
    RULE_BASED = auto()
    COMPOSITE = auto()


_KINDS = {
    f"org.apache.hadoop.security.{name}": kind
    for name, kind in {
        "JniBasedUnixGroupsMappingWithFallback": Kind.MACHINE,
        "JniBasedUnixGroupsMapping": Kind.MACHINE,
        "ShellBasedUnixGroupsMapping": Kind.MACHINE,
        "NullGroupsMapping": Kind.NO_GROUPS,
        "LdapGroupsMapping": Kind.LDAP,
        "RuleBasedLdapGroupsMapping": Kind.RULE_BASED,
        "CompositeGroupsMapping": Kind.COMPOSITE,
    }.items()
}


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupSearch:
    """Where users and groups are in a directory, and how they refer to each other."""

    user_base: str = ""
    group_base: str = ""
    user_filter: str = setting("hadoop.security.group.mapping.ldap.search.filter.user")
    group_filter: str = setting("hadoop.security.group.mapping.ldap.search.filter.group")
    filter_arguments: tuple[str, ...] = ()
    """The attributes of the user that replace `{0}`, `{1}`, … in `group_filter`."""
    member_of: str | None = setting(
        "hadoop.security.group.mapping.ldap.search.attr.memberof", unset=None
    )
    member: str = setting("hadoop.security.group.mapping.ldap.search.attr.member")
    group_name: str = setting("hadoop.security.group.mapping.ldap.search.attr.group.name")
    levels: int = setting("hadoop.security.group.mapping.ldap.search.group.hierarchy.levels")
    posix_uid: str = setting("hadoop.security.group.mapping.ldap.posix.attr.uid.name")
    posix_gid: str = setting("hadoop.security.group.mapping.ldap.posix.attr.gid.name")
    conversion: str = "none"
    """The change of the groups' letter case: `none`, `to_lower` or `to_upper`."""

    @property
    def is_posix(self) -> bool:
        return "posixGroup" in self.group_filter and "posixAccount" in self.user_filter

    @classmethod
    def from_configuration(cls, conf: Configuration, *, converts: bool) -> GroupSearch:
        """Reads the settings. Raises ConfigError."""
        base = conf.get("hadoop.security.group.mapping.ldap.base") or ""
        pattern = conf.get("hadoop.security.group.mapping.ldap.group.search.filter.pattern") or ""
        arguments = tuple(filter(None, map(str.strip, pattern.split(","))))
        rule_key = "hadoop.security.group.mapping.ldap.conversion.rule"
        conversion = conf.value(rule_key).lower() if converts else "none"
        if conversion not in ("none", "to_lower", "to_upper"):
            raise conf.bad_value(rule_key, "none, to_lower or to_upper")
        user_base = conf.get("hadoop.security.group.mapping.ldap.userbase") or base
        group_base = conf.get("hadoop.security.group.mapping.ldap.groupbase") or base
        search = cls(
            **keyed_values(cls, conf),
            user_base=standard_base(user_base),
            group_base=standard_base(group_base),
            filter_arguments=arguments,
            conversion=conversion,
        )
        implied = 2 if search.is_posix else 1
        _check_filter(conf, f"{LDAP}search.filter.user", 1)
        _check_filter(conf, f"{LDAP}search.filter.group", len(arguments) or implied)
        return search


def _check_filter(conf: Configuration, key: str, arguments: int) -> None:
    written = conf.value(key)
    try:
        text = standard_filter(written)
    except ValueError as error:
        raise conf.bad_value(key, f"an LDAP filter in which {error}") from None
    if any(int(number) >= arguments for number in re.findall(r"\{([0-9]+)\}", text)):
        raise conf.bad_value(
            key,
            f"a filter whose every {{N}} has a value: the last one is {{{arguments - 1}}}, and"
            f" {LDAP}group.search.filter.pattern can give more to the groups' filter",
        )


@dataclass(frozen=True, slots=True)
class BindUser:
    name: str
    password: Password


@dataclass(frozen=True, slots=True, kw_only=True)
class LdapGroupSettings:
    connection: LdapConnection
    bind_users: tuple[BindUser, ...]
    """The accounts that search. The next one is used when the directory refuses one."""
    search: GroupSearch
    search_ms: int = setting("hadoop.security.group.mapping.ldap.directory.search.timeout")
    attempts: int = setting("hadoop.security.group.mapping.ldap.num.attempts")
    attempts_per_server: int = setting(
        "hadoop.security.group.mapping.ldap.num.attempts.before.failover"
    )

    @classmethod
    def from_configuration(
        cls, conf: Configuration, *, converts: bool, prefix: str = MAPPING_KEY
    ) -> LdapGroupSettings:
        """Reads the settings of one directory, whose keys the site has written with this `prefix`.
        Raises ConfigError."""
        forces_tls = conf.value("hadoop.security.group.mapping.ldap.ssl")
        truststore = Store.of_key(conf, _TRUSTSTORE[0], _password(conf, prefix, *_TRUSTSTORE[1:]))
        keystore = Store.of_key(conf, _KEYSTORE[0], _password(conf, prefix, *_KEYSTORE[1:]))
        connection = LdapConnection(
            servers=servers_of(
                conf, "hadoop.security.group.mapping.ldap.url", forces_tls=forces_tls
            ),
            connect_ms=conf.value("hadoop.security.group.mapping.ldap.connection.timeout.ms"),
            read_ms=conf.value("hadoop.security.group.mapping.ldap.read.timeout.ms"),
            checks_host_name=java_checks_host_name(conf),
            truststore=truststore or java_truststore(conf),
            # With `ldap.ssl`, Hadoop makes its own TLS context, which ignores Java's key store.
            keystore=keystore or (None if forces_tls else java_keystore(conf)),
            versions=java_versions(conf),
        )
        settings = cls(
            **keyed_values(cls, conf),
            connection=connection,
            bind_users=tuple(_bind_users(conf, prefix)),
            search=GroupSearch.from_configuration(conf, converts=converts),
        )
        if not re.search(r"[^,\s]\s+\w+://", conf.get(f"{LDAP}url") or ""):
            return settings
        # Java tries all URLs that are separated by blanks within one of Hadoop's attempts.
        attempts = settings.attempts + len(connection.servers) - 1
        return replace(settings, attempts=attempts, attempts_per_server=1)


def _password(conf: Configuration, prefix: str, key: str, *other_keys: str) -> Password:
    """Returns the places of a password. For a provider of a composite mapping, credential stores
    are searched for the provider's own key before the common key, which Hadoop uses."""
    password = Password.of_keys(conf, key, *other_keys)
    aliases = (*password.aliases[:-1], prefix + key.removeprefix(MAPPING_KEY), key)
    return replace(password, aliases=tuple(dict.fromkeys(aliases)))


def _bind_users(conf: Configuration, prefix: str) -> Iterator[BindUser]:
    key = "hadoop.security.group.mapping.ldap.bind.users"
    for alias in conf.get_list(key):
        name = conf.require(
            f"{key}.{alias}.bind.user", f"{key} lists {alias}, so write its account"
        )
        own_keys = (one.replace(LDAP, f"{key}.{alias}.") for one in _BIND_PASSWORD)
        yield BindUser(name, _password(conf, prefix, *own_keys))
    if not conf.get_list(key):
        yield BindUser(
            conf.get("hadoop.security.group.mapping.ldap.bind.user") or "",
            _password(conf, prefix, *_BIND_PASSWORD),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupMapping:
    sources: tuple[LdapGroupSettings | Kind, ...]
    """The directories and `Kind.MACHINE`, in the order in which they are asked."""
    is_combined: bool = setting("hadoop.security.group.mapping.providers.combined")
    """Whether the groups of all sources count, or only those of the first that has any."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> GroupMapping:
        """Reads the mapping. This machine stands in for each of the `foreign_mappings`, which
        config.checks.review refuses. Raises ConfigError."""
        kind = _kind_of(conf, MAPPING_KEY)
        if kind is not Kind.COMPOSITE:
            return cls(sources=tuple(_sources(conf, kind, MAPPING_KEY)))
        conf.require(PROVIDERS_KEY, "write the names of the mappings to combine")
        sources: list[LdapGroupSettings | Kind] = []
        for name in conf.get_list(PROVIDERS_KEY):
            key = PROVIDER_PREFIX + name
            conf.require(key, f"{PROVIDERS_KEY} lists {name}, so write the class of its mapping")
            if (kind := _kind_of(conf, key)) is Kind.COMPOSITE:
                raise conf.bad_value(key, "a mapping that is not composite itself")
            sources += _sources(_view_of_provider(conf, key), kind, key)
        return cls(**keyed_values(cls, conf), sources=tuple(sources))


def asks_only_machine(conf: Configuration) -> bool:
    return _kind_of(conf, MAPPING_KEY) is Kind.MACHINE


def foreign_mappings(conf: Configuration) -> list[str]:
    """Returns the keys that name a mapping which hdfsd does not have."""
    keys = [MAPPING_KEY]
    if _kind_of(conf, MAPPING_KEY) is Kind.COMPOSITE:
        keys += [PROVIDER_PREFIX + name for name in conf.get_list(PROVIDERS_KEY)]
    return [key for key in keys if (name := conf.get(key)) and name not in _KINDS]


def _kind_of(conf: Configuration, key: str) -> Kind:
    if is_accepted(conf, key):
        return Kind.MACHINE
    return _KINDS.get(conf.get(key) or "", Kind.MACHINE)


def _sources(conf: Configuration, kind: Kind, prefix: str) -> Iterator[LdapGroupSettings | Kind]:
    if kind is Kind.MACHINE:
        yield kind
    elif kind is not Kind.NO_GROUPS:
        yield LdapGroupSettings.from_configuration(
            conf, converts=kind is Kind.RULE_BASED, prefix=prefix
        )


def _view_of_provider(conf: Configuration, provider_key: str) -> Configuration:
    """Returns the configuration in which `….provider.NAME.ldap.url` replaces `….ldap.url`, and
    likewise for the provider's other keys."""
    view = conf
    for name, entry in conf.set_keys():
        if name.startswith(f"{provider_key}."):
            key = MAPPING_KEY + name.removeprefix(provider_key)
            view = view.with_overrides({key: entry.value}, f"set as {name}, {entry.place}")
    return view
