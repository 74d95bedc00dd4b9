"""Core. Finds rules of access that probably do not mean what they say.

Hadoop's grammar stays in force, so a mistake can't be corrected. Each doubt is a sentence with the
rule's place and the reading that applies.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Collection, Iterator

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS
from hdfsd.protocol.rpc.access.service_policy import DEFAULT, SERVICES, AccessList

AUTHORIZATION_KEY = "hadoop.security.authorization"
ADMINISTRATOR_KEYS = (
    "dfs.cluster.administrators",
    "hadoop.kms.http.administrators",
    "httpfs.http.administrators",
)
POLICY_KEYS = frozenset(
    stem + ending
    for stem in (DEFAULT, *SERVICES.values())
    for ending in (".acl", ".acl.blocked", ".hosts", ".hosts.blocked")
)
_OTHER_SERVICES = re.compile(
    r"security\.(admin|application\w*|collector\w*|container\w*|distributedscheduling|inter\.tracker"
    r"|job|masterregion|mrhs|refresh\.usertogroups|resource\w*|router|task)[.-]"
)
"""The keys of YARN, MapReduce, HBase, routers and Hadoop 1, which share the policy file."""
_NAME = re.compile(r"[\w.@/\\$~+ -]+")
_PRINCIPAL = re.compile(r"(?P<user>[^/@]+)(/[^@]+)?@[A-Z0-9._-]+")
_MACHINE = re.compile(r"[\w.:/%-]+")
_SIMILARITY_MIN = 0.7


def list_doubts(conf: Configuration, key: str) -> Iterator[str]:
    """Yields the doubt about a list of users and groups, if there is one."""
    text = conf.get_untrimmed(key) or ""
    listed = AccessList.parse(text)
    if cause := _mistake(text, listed) or _blocked_principal(key, listed):
        yield f"{key}={text!r} ({conf.place(key)}) is read as {_reading(listed)}: {cause}"


def _mistake(text: str, listed: AccessList) -> str | None:
    if listed.everybody:
        return "* makes the names beside it meaningless" if text.replace("*", "").strip() else None
    names = sorted(listed.users | listed.groups)
    if odd := [name for name in names if not _NAME.fullmatch(name)]:
        return f"{odd[0]!r} is taken for one name; write plain names with commas between them"
    if not listed.groups:
        return None
    users, _, groups = text.partition(" ")
    if listed.users:
        gap = users[len(users.rstrip()) :] + groups[: -len(groups.lstrip())]
        is_misplaced = users.rstrip().endswith(",") or groups.lstrip()[0] == "," or "\n" in gap
    else:
        # One blank before the names is the way to list only groups. More of them is layout.
        is_misplaced = text != f" {text.strip()}"
    if is_misplaced:
        return (
            "the first blank ends the users, also after a comma or in an indentation; write"
            " `user,user group,group` on the line of <value>"
        )
    if any(" " in name for name in names) and not text.endswith(","):
        return (
            "only commas separate groups; if a group's name has a blank, confirm that with a comma"
            " at the end of the list"
        )
    return None


def _blocked_principal(key: str, listed: AccessList) -> str | None:
    """Returns the advice for a blacklist that has a Kerberos principal without its short name."""
    if key.endswith(".blocked") or ".blacklist." in key:
        for found in map(_PRINCIPAL.fullmatch, sorted(listed.users)):
            if found and found["user"] not in listed.users:
                return f"lists match short names, not principals; add {found['user']!r}"
    return None


def _reading(listed: AccessList) -> str:
    if listed.everybody:
        return "everybody"
    users, groups = (
        f"the {kind} {', '.join(map(repr, sorted(names)))}" if names else f"no {kind}"
        for kind, names in (("users", listed.users), ("groups", listed.groups))
    )
    return f"{users} and {groups}"


def unknown_key(key: str, place: str, known: Collection[str]) -> str:
    """Returns the doubt about a key that is no rule, with the known key that resembles it most."""
    by_lower_case = {name.lower(): name for name in known}
    close = difflib.get_close_matches(key.lower(), by_lower_case, 1, _SIMILARITY_MIN)
    guess = f": did you mean {by_lower_case[close[0]]}?" if close else ""
    return f"{key if key.isascii() else ascii(key)} ({place}) is no rule, and has no effect{guess}"


def passed_over(file: Configuration) -> Iterator[str]:
    """Yields the doubts about properties that a file of rules has, but does not set."""
    for found in file.passed_over:
        start = f"{found.key} ({found.source}:{found.line}) has no effect"
        if found.value is not None:
            yield f"{start}: the value at {file.place(found.key)} applies; write one list"
        elif (
            not re.search(r"\.blocked$|\.blacklist\.|^whitelist\.", found.key) or found.is_misspelt
        ):
            # An empty list of exceptions means what it says.
            yield (
                f"{start}, because its <value> is empty, missing or misspelt: the default applies;"
                " for nobody, write one blank"
            )


def site_doubts(conf: Configuration) -> Iterator[str]:
    """Yields the doubts about the lists of administrators."""
    for key in ADMINISTRATOR_KEYS:
        yield from list_doubts(conf, key)


def policy_doubts(site: Configuration, policy: Configuration | None) -> Iterator[str]:
    """Yields the doubts about service-level authorization. `policy` is its file alone, whose rules
    may also stand in the site files. Raises ConfigError."""
    own = dict(policy.set_keys()) if policy is not None else {}
    conf = site.with_entries(own)
    keys = [key for key, _ in conf.set_keys() if key in own or key.lower().startswith("security.")]
    keys = [key for key in keys if not _OTHER_SERVICES.match(key) and not _is_open(conf, key)]
    if not site.get_bool(AUTHORIZATION_KEY):
        if key := next((key for key in keys if key in POLICY_KEYS), None):
            yield (
                f"{key} ({conf.place(key)}) and the other rules have no effect, and everybody may"
                f" use all protocols: set {AUTHORIZATION_KEY}=true in core-site.xml"
            )
        return
    for key in keys:
        if key in POLICY_KEYS:
            yield from (_machine_doubts if ".hosts" in key else list_doubts)(conf, key)
        elif key not in KEYS or conf.get(key) != site.get(key):
            yield unknown_key(key, conf.place(key), POLICY_KEYS)
    if policy is not None:
        yield from passed_over(policy)


def _is_open(conf: Configuration, key: str) -> bool:
    """Returns whether a rule restricts nothing, so that it does no harm if it is ignored."""
    return conf.get(key, "") == ("" if "block" in key.lower() else "*")


def _machine_doubts(conf: Configuration, key: str) -> Iterator[str]:
    entries = conf.get_list(key)
    if entries != ("*",) and (odd := [name for name in entries if not _MACHINE.fullmatch(name)]):
        yield (
            f"{key} ({conf.place(key)}): {odd[0]!r} is read as the name of one host, and matches"
            " none; write hosts, addresses or ranges such as 10.1.0.0/16 with commas between them"
        )
