"""Core. Who may use each route of a daemon in secure mode (web.server.guard applies the table)."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto
from types import MappingProxyType


class Access(Enum):
    OPEN = auto()
    """A status page. It needs a ticket only if hadoop.http.authentication.type says so."""
    INSTRUMENTATION = auto()
    """A status page that hadoop.security.instrumentation.requires.admin keeps for
    administrators."""
    USER = auto()
    """A route for any user with a ticket."""
    USER_OR_TOKEN = auto()
    """A route for any user with a ticket or a delegation token. The handler verifies the token."""
    TOKEN = auto()
    """A route that asks for no ticket, and whose handler needs a delegation token."""
    ADMINISTRATOR = auto()
    """A route for dfs.cluster.administrators and the NameNodes."""
    IMAGE = auto()
    """A route for NameNodes and checkpointers, from which administrators may download too."""
    DAEMON = auto()
    """A route for NameNodes, checkpointers and JournalNodes."""


Rules = Mapping[str, Access]
"""The rule of each path. A path that ends with `/*` stands for its parent and all below it."""

_TABLE = {
    Access.OPEN: """/ /index.html /static/* /dfshealth.html /explorer.html /datanode.html
        /journalnode.html /status.html /checkpointnode.html /zkfc.html /httpfs.html /isActive
        /isReady /startupProgress /topology /failovers /namenodes /metrics /prom /prof
        /favicon.ico /balancer.html""",
    Access.INSTRUMENTATION: "/jmx /conf /stacks /verdict /history /stopImpact",
    Access.USER: "/fsck",
    Access.USER_OR_TOKEN: "/webhdfs/v1/*",
    Access.ADMINISTRATOR: "/logs/* /logLevel /lastErrors /usage",
    Access.IMAGE: "/imagetransfer",
    Access.DAEMON: "/getJournal",
}
RULES: Rules = MappingProxyType(
    {path: access for access, paths in _TABLE.items() for path in paths.split()}
)
DATANODE_RULES: Rules = MappingProxyType({**RULES, "/webhdfs/v1/*": Access.TOKEN})
UNKNOWN = Access.DAEMON
"""The rule of a path that the table lacks, so that a new route is closed until it is listed."""


def listed_rule(rules: Rules, path: str) -> Access | None:
    """Returns the rule that the table has for a decoded path, if any."""
    if path in rules:
        return rules[path]
    below = f"{path}/"
    for pattern, access in rules.items():
        if pattern.endswith("/*") and below.startswith(pattern[:-1]):
            return access
    return None
