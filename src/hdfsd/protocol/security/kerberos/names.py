"""Core. Principals, and the rules of hadoop.security.auth_to_local that give their user names."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import NamedTuple

from hdfsd.base.errors import ConfigError, RemoteFault
from hdfsd.base.java.patterns import java_pattern

ANY_HOST = "_HOST"
RULE_SHOWN_MAX = 200
_NAME = re.compile(r"([^/@]+)(?:/([^/@]+))?(?:@([^/@]+))?")
_RULE = re.compile(
    r"""\s* (?: DEFAULT
              | RULE:\[ (?P<components>\d{1,3}) : (?P<form>[^\]]*) \]
                (?: \( (?P<filter>[^)]*) \) )?
                (?: s/ (?P<old>[^/]*) / (?P<new>[^/]*) / (?P<everywhere>g)? )? )
        /? (?P<lower>L)?""",
    re.VERBOSE,
)
_FORM_PARAMETER = re.compile(r"\$(\d*)")
_REPLACEMENT_PART = re.compile(r"\\(.)|\$(\d)", re.DOTALL)


class NoMatchingRule(RemoteFault):
    """A principal has no user name."""

    java_class = "org.apache.hadoop.security.authentication.util.KerberosName$NoMatchingRule"


class PrincipalName(NamedTuple):
    """The parts of `service/host@REALM`. A missing part is empty."""

    service: str
    host: str = ""
    realm: str = ""

    @classmethod
    def parse(cls, text: str) -> PrincipalName:
        """Splits a principal. Raises NoMatchingRule if it has more than two components."""
        if found := _NAME.fullmatch(text):
            return cls(*found.groups(""))
        if "@" in text:
            raise NoMatchingRule(f"Malformed Kerberos name: {text}")
        return cls(text)

    def on_host(self, host: str) -> PrincipalName:
        """Returns the principal with `_HOST` replaced."""
        return self._replace(host=host.lower()) if self.host == ANY_HOST else self

    def includes(self, other: PrincipalName, default_realm: str) -> bool:
        """Returns whether this configured principal stands for the other one on some host."""
        is_same_host = self.host == other.host or (self.host == ANY_HOST and other.host != "")
        realm = self.realm or default_realm
        return self.service == other.service and is_same_host and realm == other.realm

    def __str__(self) -> str:
        return self.service + (self.host and f"/{self.host}") + (self.realm and f"@{self.realm}")


@dataclass(frozen=True, slots=True)
class _Rule:
    text: str
    components: int | None
    """The number of components of the principals that the rule is for; None in `DEFAULT`."""
    form: str = ""
    filter: re.Pattern[str] | None = None
    old: re.Pattern[str] | None = None
    new: str = ""
    everywhere: bool = False
    lower: bool = False

    def apply(self, name: PrincipalName, default_realm: str) -> str | None:
        if self.components is None:
            return name.service if name.realm == default_realm else None
        if self.components != (2 if name.host else 1):
            return None
        parameters = (name.realm, name.service, name.host)
        result = _FORM_PARAMETER.sub(lambda found: parameters[int(found[1])], self.form)
        if self.filter is not None and not self.filter.fullmatch(result):
            return None
        if self.old is not None:
            result = self.old.sub(self._replacement, result, count=0 if self.everywhere else 1)
        return result.lower() if self.lower else result

    def _replacement(self, match: re.Match[str]) -> str:
        """Expands the new text as Java does, where `$1` is a group and a backslash quotes."""
        return _REPLACEMENT_PART.sub(lambda part: part[1] or match[int(part[2])] or "", self.new)


class NameRules:
    """The rules of one configuration. The first rule that yields a name wins."""

    def __init__(self, text: str, *, keeps_realms: bool = False) -> None:
        """Parses the rules. `keeps_realms` chooses the mechanism `MIT`. Raises ConfigError."""
        self._keeps_realms = keeps_realms
        self._rules: list[_Rule] = []
        text, position = text.strip(), 0
        while position < len(text):
            found = _RULE.match(text, position)
            if found is None:
                raise _bad_rule(text[position:].split()[0], "write RULE:[n:form](filter)s/a/b/")
            self._rules.append(_rule_of(found))
            position = found.end()

    def short_name(self, principal: str, default_realm: str) -> str:
        """Returns the user name of a principal. Raises NoMatchingRule."""
        name = PrincipalName.parse(principal)
        if not name.host and not name.realm:
            return name.service
        for rule in self._rules:
            result = rule.apply(name, default_realm)
            if result is None:
                continue
            if not result or (not self._keeps_realms and ("/" in result or "@" in result)):
                raise NoMatchingRule(
                    f"Non-simple name {result} after auth_to_local rule {rule.text}"
                )
            return result
        if self._keeps_realms:
            return principal
        raise NoMatchingRule(f"No rules applied to {principal}")


def _rule_of(found: re.Match[str]) -> _Rule:
    text = found[0].strip()
    if found["components"] is None:
        return _Rule(text, None)
    components = int(found["components"])
    for number in _FORM_PARAMETER.findall(found["form"]):
        if not 0 < len(number) < 4 or int(number) > components:
            raise _bad_rule(text, f"its form can only use $0 to ${components}")
    try:
        name_filter, old = (
            None if found[part] is None else java_pattern(found[part]) for part in ("filter", "old")
        )
    except re.error as error:
        raise _bad_rule(text, f"its regular expression is invalid: {error}") from None
    groups = (int(number) for _, number in _REPLACEMENT_PART.findall(found["new"] or "") if number)
    if old is not None and max(groups, default=0) > old.groups:
        raise _bad_rule(text, "its replacement uses a group that does not exist")
    return _Rule(
        text,
        components,
        found["form"],
        name_filter,
        old,
        found["new"] or "",
        everywhere=bool(found["everywhere"]),
        lower=bool(found["lower"]),
    )


def _bad_rule(text: str, problem: str) -> ConfigError:
    shown = text if len(text) <= RULE_SHOWN_MAX else f"{text[:RULE_SHOWN_MAX]}..."
    return ConfigError(f"hadoop.security.auth_to_local: Invalid rule: {shown}: {problem}")
