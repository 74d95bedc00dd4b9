"""Data. The ways in which sites write the settings of an LDAP group mapping."""

from __future__ import annotations

from tests.support.real.directory import BASE, GROUPS, MAPPINGS, searching_as

USER, GROUP = ".ldap.search.filter.user", ".ldap.search.filter.group"
_POSIX = MAPPINGS["posix"][0]
_ODD_GROUP = {".ldap.search.attr.member": "uniqueMember", GROUP: "(cn=*)"}
_USER_FILTERS = (
    "(& (objectClass=user) (uid={0}) )",
    "(&(objectClass=user)\n    (uid={0}))",
    "(&((objectClass=user))(uid={0}))",
    "(&((objectClass=user)(uid={0})))",
    "(|((uid={0})(uid=absent)))",
    "(&(uid={0})(!((cn=bob))))",
    "(uid:caseExactMatch:={0})",
    "(&(uid={0})(uidNumber>=5001))",
    rf"(&(uid={{0}})(memberOf=cn=Sales\\, Europe,{GROUPS}))",
    rf"(&(uid={{0}})(memberOf=cn=Sales\5c, Europe,{GROUPS}))",
    rf"(&(uid={{0}})(memberOf=cn\=Analysts\,{GROUPS}))",
    rf"(&(uid={{0}})(memberOf=cn=Analysts\,{GROUPS}))",
)
_GROUP_FILTERS = (
    "(&(objectClass=group)(member={0}))",
    "(member={0})",
    "((objectClass=group))",
    "(objectClass=group)(cn=o*)",
    "((objectClass=group)(cn=o*))",
    "(objectClass=group),(cn=o*)",
    "(&)",
    "(!(|))",
    r"(!(cn=\{5}))",
    r"(!(cn=\ops))",
    r"(!(cn=o\*))",
)
_ODD_VALUES = (r"R/D, \28x\29\2A", r"R/D, \(x\)\*", r"R\/D\,\ *", "R/D, (x)*", r"*\(*")
_BASES = (f'"{BASE}"', f"'{BASE}'", "DC=example, DC=com", 'dc="example",dc=com', f" {BASE} ")
_ODD_BASES = (
    rf'"cn=R/D\, (x)*,{GROUPS}"',
    rf"cn=R\/D\, (x)*,{GROUPS}",
    rf"cn=R\/D\\, (x)*,{GROUPS}",
)

ONLY_HERE = (
    {USER: "&(objectClass=user)(uid={0})"},
    {USER: "(objectClass=user)(uid={0})"},
    {USER: "((uid={0}))"},
    {USER: rf"(&(uid={{0}})(memberOf=cn=Sales\, Europe,{GROUPS}))"},
    {GROUP: "objectClass=group"},
)
"""The forms with which hdfsd finds groups, but Hadoop finds none."""
REFUSED = (
    {USER: "(&(objectClass=user)(uid={0})"},
    {USER: "(&(objectClass=user)(uid={0})))"},
    {USER: "(uid={0}"},
    {USER: "(uid={0}))"},
    {USER: "(&(uid={0})(!cn=bob))"},
    {USER: "(uid={1})"},
    {GROUP: "(objectClass=group"},
    {GROUP: "(objectClass=group))"},
    {GROUP: "objectClass=group)"},
    {GROUP: "(&(objectClass=group)"},
    {GROUP: "(member={1})"},
)
"""The forms that hdfsd refuses at its start, and with which Hadoop finds no groups."""


def working_forms(url: str, dead_url: str) -> list[dict[str, str]]:
    """Returns the forms with which both find the same groups."""
    urls = (
        f"{url}/",
        url.upper(),
        f"{url},{dead_url}",
        f"{dead_url} {url}",
        f"{dead_url} " * 4 + url,
    )
    return [
        *({USER: text} for text in _USER_FILTERS),
        *({GROUP: text} for text in _GROUP_FILTERS),
        {GROUP: "(|(member={0})(cn=staff))", ".ldap.search.group.hierarchy.levels": "2"},
        {**_POSIX, GROUP: "(&(objectClass=posixGroup)(gidNumber={0}))"},
        {**_POSIX, GROUP: "(&(objectClass=posixGroup)(memberUid={1}))"},
        *(_ODD_GROUP | {GROUP: f"(cn={text})"} for text in _ODD_VALUES),
        *({".ldap.base": text} for text in _BASES),
        *(_ODD_GROUP | {".ldap.groupbase": text} for text in _ODD_BASES),
        *({".ldap.url": text} for text in urls),
        *map(searching_as, ("alice", "bob", "carol")),
    ]
