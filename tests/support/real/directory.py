"""Adapter. Debian's slapd on loopback, with users in the styles of Active Directory and POSIX."""

from __future__ import annotations

import base64
import grp
import os
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process

BASE = "dc=example,dc=com"
PEOPLE, GROUPS = f"ou=people,{BASE}", f"ou=groups,{BASE}"
READER, READER_PASSWORD = f"cn=reader,{BASE}", "reader's secret"
MAPPING = "hadoop.security.group.mapping"
CLASSES = "org.apache.hadoop.security."
ODD = "o(d)d*,é"
"""A user whose name has characters that are special in filters and distinguished names."""
ODD_GROUP = "R/D, (x)*"
MANY = 520
"""The number of dave's groups, which is more than one page."""
_SETTINGS = """\
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
attributetype (1.2.840.113556.1.4.221 NAME 'sAMAccountName' EQUALITY caseIgnoreMatch
  SYNTAX 1.3.6.1.4.1.1466.115.121.1.15)
attributetype (1.2.840.113556.1.2.102 NAME 'memberOf' EQUALITY distinguishedNameMatch
  SYNTAX 1.3.6.1.4.1.1466.115.121.1.12)
objectclass (1.2.840.113556.1.5.9 NAME 'user' STRUCTURAL
  MAY (uid $ cn $ sAMAccountName $ memberOf $ userPassword))
objectclass (1.2.840.113556.1.5.8 NAME 'group' STRUCTURAL MUST cn MAY member)
modulepath /usr/lib/ldap
moduleload back_mdb
TLSCertificateFile "{root}/server.pem"
TLSCertificateKeyFile "{root}/server.pem"
TLSCACertificateFile "{root}/authority.pem"
TLSVerifyClient {client_certificate}
# Like Active Directory, this server treats a name without a password as an anonymous login.
allow bind_anon_dn
sizelimit size.soft=500 size.hard=500 size.prtotal=unlimited
database mdb
dbnosync
suffix "{base}"
directory "{root}/data"
limits dn.exact="uid=alice,ou=people,{base}" size.pr=200 size.prtotal=unlimited
limits dn.exact="uid=bob,ou=people,{base}" size.prtotal=disabled
limits dn.exact="uid=carol,ou=people,{base}" size.prtotal=1
access to attrs=userPassword by * auth
access to * by users read by * auth
"""


def password_of(user: str) -> str:
    return f"{user}: pässword"


def _name_of(user: str) -> str:
    return "uid=" + user.replace(",", "\\,") + f",{PEOPLE}"


def searching_as(user: str) -> dict[str, str]:
    """Returns the settings that search with a user's account. The server gives alice only small
    pages, bob no pages, and carol only one entry if she asks for pages."""
    return {".ldap.bind.user": _name_of(user), ".ldap.bind.password": password_of(user)}


def _entries() -> Iterator[tuple[str, Mapping[str, list[str]]]]:
    yield BASE, {"objectClass": ["domain"], "dc": ["example"]}
    for unit in ("people", "groups"):
        yield f"ou={unit},{BASE}", {"objectClass": ["organizationalUnit"], "ou": [unit]}
    yield READER, {"objectClass": ["user"], "cn": ["reader"], "userPassword": [READER_PASSWORD]}
    yield (
        f"cn=BOB@shop,{PEOPLE}",
        {"objectClass": ["user"], "cn": ["BOB@shop"], "userPassword": [password_of("bob")]},
    )
    yield (
        f"cn=R/D\\, (x)*,{GROUPS}",
        {
            "objectClass": ["groupOfUniqueNames"],
            "cn": [ODD_GROUP],
            "uniqueMember": [_name_of("bob")],
        },
    )
    listed = {"alice": [f"cn=Analysts,{GROUPS}", f"cn=Sales\\, Europe,{GROUPS}"], "bob": [PEOPLE]}
    for number, user in enumerate(("alice", "bob", "carol", "dave", ODD)):
        attributes = {
            "objectClass": ["user", "posixAccount"],
            **{name: [user] for name in ("uid", "cn", "sAMAccountName")},
            "userPassword": [password_of(user)],
            "memberOf": listed.get(user, []),
            "uidNumber": [str(5000 + number)],
            "gidNumber": ["600"],
            "homeDirectory": ["/"],
        }
        yield _name_of(user), attributes
    members = {
        "Analysts": [_name_of("alice"), _name_of(ODD), f"cn=company,{GROUPS}"],
        "ops": [_name_of("alice"), _name_of("bob")],
        "staff": [f"cn=Analysts,{GROUPS}"],
        "company": [f"cn=staff,{GROUPS}"],
        **{f"g{number}": [_name_of("dave")] for number in range(MANY)},
    }
    for group, names in members.items():
        yield f"cn={group},{GROUPS}", {"objectClass": ["group"], "cn": [group], "member": names}
    for group, number, users in (("users", "600", []), ("wheel", "601", ["bob"])):
        attributes = {"objectClass": ["posixGroup"], "cn": [group], "gidNumber": [number]}
        yield f"cn={group},{GROUPS}", attributes | {"memberUid": users}


def _ldif() -> str:
    lines = []
    for name, attributes in _entries():
        for key, values in {"dn": [name], **attributes}.items():
            lines += [f"{key}:: {base64.b64encode(value.encode()).decode()}" for value in values]
        lines.append("")
    return "\n".join(lines)


@dataclass(frozen=True)
class Directory:
    root: Path
    """It has `authority.pem`, and `client.p12` with the password `client`."""
    port: int
    tls_port: int
    process: Process

    @property
    def url(self) -> str:
        return f"ldap://{HOST}:{self.port}"

    @property
    def tls_url(self) -> str:
        return f"ldaps://{HOST}:{self.tls_port}"

    def group_keys(self, changes: Mapping[str, str] | None = None) -> dict[str, str]:
        """Returns the settings of a group mapping. The keys of `changes` are what follows
        `hadoop.security.group.mapping`."""
        keys = {
            "": f"{CLASSES}LdapGroupsMapping",
            ".ldap.url": self.url,
            ".ldap.base": BASE,
            ".ldap.bind.user": READER,
            ".ldap.bind.password": READER_PASSWORD,
            **(changes or {}),
        }
        return {MAPPING + key: value for key, value in keys.items() if value}

    def login_keys(self, prefix: str = "hadoop.http.authentication.") -> dict[str, str]:
        """Returns the settings of web servers that ask this directory for passwords."""
        keys = {"type": "ldap", "ldap.providerurl": self.url, "ldap.basedn": PEOPLE}
        return {prefix + key: value for key, value in keys.items()}


@contextmanager
def running_directory(
    slapd: str, root: Path, *, needs_certificate: bool = False
) -> Iterator[Directory]:
    from tests.support.certificates import authority, issue

    (root / "data").mkdir(parents=True)
    signer = authority("directory")
    (root / "authority.pem").write_bytes(signer.certificate_pem())
    (root / "server.pem").write_bytes(issue("slapd", signer).pem())
    (root / "client.p12").write_bytes(issue("client", signer).pkcs12("client"))
    demand = "demand" if needs_certificate else "never"
    settings = root / "slapd.conf"
    settings.write_text(_SETTINGS.format(root=root, base=BASE, client_certificate=demand))
    add = [slapd, "-T", "add", "-q", "-f", str(settings)]
    done = subprocess.run(add, input=_ldif(), text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    port, tls_port = free_ports(2)
    urls = f"ldap://{HOST}:{port} ldaps://{HOST}:{tls_port}"
    with Process([slapd, "-d", "none", "-f", settings, "-h", urls], root / "slapd.log") as process:
        process.wait_for_port(tls_port)
        yield Directory(root, port, tls_port, process)


ROOTS_GROUPS = {grp.getgrgid(number).gr_name for number in os.getgrouplist("root", 0)}
_OWN = {"alice": {"Analysts", "ops"}, "bob": {"ops"}, ODD: {"Analysts"}}
_POSIX = {
    ".ldap.search.filter.user": "(&(objectClass=posixAccount)(uid={0}))",
    ".ldap.search.filter.group": "(objectClass=posixGroup)",
    ".ldap.search.attr.member": "memberUid",
    ".ldap.posix.attr.uid.name": "uid",
}
_POSIX_GROUPS = {"alice": {"users"}, "bob": {"users", "wheel"}, "carol": {"users"}, ODD: {"users"}}
_COMPOSITE = {
    "": f"{CLASSES}CompositeGroupsMapping",
    ".providers": "machine,ad,nis",
    ".provider.machine": f"{CLASSES}ShellBasedUnixGroupsMapping",
    ".provider.ad": f"{CLASSES}LdapGroupsMapping",
    ".provider.nis": f"{CLASSES}LdapGroupsMapping",
    **{f".provider.nis{key}": value for key, value in _POSIX.items()},
}
ASKED = ("alice", "bob", "carol", ODD, "root", "nobody-at-all", "*", "al*", "x)(uid=alice")
MAPPINGS: Mapping[str, tuple[Mapping[str, str], Mapping[str, set[str]]]] = {
    "defaults": ({}, _OWN),
    "bases": ({".ldap.base": "dc=no", ".ldap.userbase": PEOPLE, ".ldap.groupbase": GROUPS}, _OWN),
    "no-parentheses": ({".ldap.search.filter.user": "uid={0}"}, _OWN),
    "one-level": (
        {".ldap.search.group.hierarchy.levels": "1"},
        _OWN | {"alice": {"Analysts", "ops", "staff"}, ODD: {"Analysts", "staff"}},
    ),
    "cycle": (
        {".ldap.search.group.hierarchy.levels": "9", ".ldap.search.attr.memberof": "memberOf"},
        _OWN
        | {"alice": {"Analysts", "ops", "staff", "company"}, ODD: {"Analysts", "staff", "company"}},
    ),
    "member-of": (
        {".ldap.search.attr.memberof": "memberof"},
        _OWN | {"alice": {"Analysts", "Sales, Europe"}},
    ),
    "posix": (_POSIX, _POSIX_GROUPS),
    "pattern": (
        {
            ".ldap.search.filter.group": "(|(memberUid={0})(member={1}))",
            ".ldap.group.search.filter.pattern": "cn,userDN",
        },
        _OWN | {"bob": {"ops", "wheel"}},
    ),
    "upper": (
        {"": f"{CLASSES}RuleBasedLdapGroupsMapping", ".ldap.conversion.rule": "to_upper"},
        {"alice": {"ANALYSTS", "OPS"}, "bob": {"OPS"}, ODD: {"ANALYSTS"}},
    ),
    "rule-without-its-class": ({".ldap.conversion.rule": "to_upper"}, _OWN),
    "combined": (
        _COMPOSITE,
        {user: groups | _OWN.get(user, set()) for user, groups in _POSIX_GROUPS.items()}
        | {"root": ROOTS_GROUPS},
    ),
    "first-wins": (
        _COMPOSITE | {".providers.combined": "false"},
        _POSIX_GROUPS | _OWN | {"root": ROOTS_GROUPS},
    ),
}
"""Changes of the settings, each with the groups of those ASKED users who then have any."""
