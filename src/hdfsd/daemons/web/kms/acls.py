"""Core. The rules of kms-acls.xml: who may use which operation, and which key.

Source: Hadoop's KMSACLs and KeyAuthorizationKeyProvider. An operation is open to everybody unless a
rule restricts it, and a key is closed to everybody unless a rule opens it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum

from hdfsd.base.config.configuration import Configuration
from hdfsd.protocol.rpc.access.list_review import list_doubts, passed_over, unknown_key
from hdfsd.protocol.rpc.access.service_policy import AccessList
from hdfsd.protocol.rpc.caller import Caller

ACLS_FILE = "kms-acls.xml"
ALLOWED, BLOCKED = "hadoop.kms.acl.", "hadoop.kms.blacklist."
OF_KEY, DEFAULT, WHITELIST = "key.acl.", "default.key.acl.", "whitelist.key.acl."
PREFIXES = (ALLOWED, BLOCKED, OF_KEY, DEFAULT, WHITELIST)
ALL = "ALL"
"""The name for every use of one key."""


class Right(StrEnum):
    """The rights to operations."""

    CREATE = "CREATE"
    DELETE = "DELETE"
    ROLLOVER = "ROLLOVER"
    GET = "GET"
    GET_KEYS = "GET_KEYS"
    GET_METADATA = "GET_METADATA"
    SET_KEY_MATERIAL = "SET_KEY_MATERIAL"
    GENERATE_EEK = "GENERATE_EEK"
    DECRYPT_EEK = "DECRYPT_EEK"


class Use(StrEnum):
    """The uses of a key."""

    MANAGEMENT = "MANAGEMENT"
    GENERATE_EEK = "GENERATE_EEK"
    DECRYPT_EEK = "DECRYPT_EEK"
    READ = "READ"


@dataclass(frozen=True, slots=True)
class Acls:
    lists: Mapping[str, AccessList]
    """The rules by their keys in the file."""
    unknown: tuple[str, ...] = ()
    """The keys of the file that are no rules."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> Acls:
        texts = {key: conf.get_untrimmed(key) or "" for key, _ in conf.set_keys()}
        lists = {key: AccessList.parse(text) for key, text in texts.items() if _is_rule(key)}
        return cls(lists, tuple(key for key in texts if key not in lists))

    @property
    def names_groups(self) -> bool:
        return any(listed.groups for listed in self.lists.values())

    @property
    def opens_keys(self) -> bool:
        return any(key.startswith((OF_KEY, DEFAULT, WHITELIST)) for key in self.lists)

    def grants(self, right: Right, caller: Caller, groups: Collection[str]) -> bool:
        allowed, blocked = self.lists.get(ALLOWED + right), self.lists.get(BLOCKED + right)
        if blocked is not None and blocked.may_include(caller, groups):
            return False
        return allowed is None or allowed.includes(caller, groups)

    def lets_use(self, name: str, use: Use, caller: Caller, groups: Collection[str]) -> bool:
        """Decides for the key whose ACL has this name. Any rule for that name replaces all
        defaults, and the whitelist applies in addition."""
        own = f"{OF_KEY}{name}."
        has_rules = any(own + kind in self.lists for kind in (*Use, ALL))
        keys = [WHITELIST + use, *((own + use, own + ALL) if has_rules else (DEFAULT + use,))]
        return any(self.lists[key].includes(caller, groups) for key in keys if key in self.lists)


def acl_doubts(file: Configuration) -> Iterator[str]:
    """Yields a sentence for each rule that probably does not mean what it says. Raises
    ConfigError."""
    for key, entry in file.set_keys():
        name = key.removeprefix(OF_KEY).rpartition(".")[0]
        if not _is_rule(key):
            yield unknown_key(key, entry.place, _rules_like(key))
            continue
        if key.startswith(OF_KEY) and (name != name.lower() or name != name.strip() or "*" in name):
            yield (
                f"{key} ({entry.place}) applies only to a key whose attribute key.acl.name is"
                f" exactly {name!r}: otherwise write the key's whole name, in lower case"
            )
        yield from list_doubts(file, key)
    yield from passed_over(file)


def misplaced_rules(site: Configuration) -> Iterator[str]:
    """Yields a sentence for each rule that stands in a site file."""
    for key, entry in site.set_keys():
        if key.startswith(PREFIXES):
            yield f"{key} ({entry.place}) has no effect: move it to {ACLS_FILE}"


def _rules_like(key: str) -> list[str]:
    """Returns the rules for operations and all keys, and those for the key that this one names."""
    name = ".".join(key.lower().split(".")[2:-1]) if key.lower().startswith("key") else ""
    own = f"{OF_KEY}{name or 'KEY'}."
    return [
        *(start + right for start in (ALLOWED, BLOCKED) for right in Right),
        *(start + use for start in (DEFAULT, WHITELIST, own) for use in Use),
        own + ALL,
    ]


def _is_rule(key: str) -> bool:
    start, dot, last = key.rpartition(".")
    if start + dot in (ALLOWED, BLOCKED):
        return last in Right.__members__
    if start + dot in (DEFAULT, WHITELIST):
        return last in Use.__members__
    return start.startswith(OF_KEY) and (last in Use.__members__ or last == ALL)
