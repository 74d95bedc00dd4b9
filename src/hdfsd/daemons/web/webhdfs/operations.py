"""Core. The table of all operations of WebHDFS, and what a request asks for."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache

from hdfsd.base.errors import Unsupported
from hdfsd.base.missing_features import refusal
from hdfsd.base.ports.http import HttpRequest, Proof
from hdfsd.daemons.web.webhdfs.changes import DELETES, POSTS, PUTS
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules, invalid
from hdfsd.daemons.web.webhdfs.query import ROOT, Given, check_new_file, given_in, path_of
from hdfsd.daemons.web.webhdfs.reads import READS
from hdfsd.daemons.web.webhdfs.redirects import REDIRECTS
from hdfsd.daemons.web.webhdfs.snapshots import SNAPSHOT_DELETES, SNAPSHOT_PUTS, SNAPSHOT_READS
from hdfsd.daemons.web.webhdfs.steps import Asked, Operation, Surroundings, check_required
from hdfsd.daemons.web.webhdfs.tokens import TOKEN_PUTS, TOKEN_READS
from hdfsd.daemons.web.webhdfs.trash import TRASH_READS
from hdfsd.daemons.web.webhdfs.xattrs import XATTR_CHANGES, XATTR_READS
from hdfsd.protocol.rpc.connection import Caller

__all__ = ["ANYBODY", "NAMES", "OPERATIONS", "ROOT", "Rules", "Understood", "understood"]

OPERATIONS: Mapping[tuple[str, str], Operation] = {
    **{
        (verb, name): operation
        for verb, table in (
            ("GET", READS | XATTR_READS | SNAPSHOT_READS | TRASH_READS | TOKEN_READS),  # type: ignore[operator]
            ("PUT", PUTS | XATTR_CHANGES | SNAPSHOT_PUTS | TOKEN_PUTS),  # type: ignore[operator]
            ("POST", POSTS),
            ("DELETE", DELETES | SNAPSHOT_DELETES),  # type: ignore[operator]
        )
        for name, operation in table.items()
    },
    **REDIRECTS,
}
"""The operations that are built, by HTTP method and name."""

NAMES: Mapping[str, frozenset[str]] = {
    verb: frozenset(names.split())
    for verb, names in {
        "GET": """OPEN GETFILESTATUS LISTSTATUS GETCONTENTSUMMARY GETQUOTAUSAGE GETFILECHECKSUM
            GETHOMEDIRECTORY GETDELEGATIONTOKEN GET_BLOCK_LOCATIONS GETFILEBLOCKLOCATIONS
            GETACLSTATUS GETXATTRS GETTRASHROOT LISTXATTRS GETALLSTORAGEPOLICY GETSTORAGEPOLICY
            GETECPOLICY CHECKACCESS LISTSTATUS_BATCH GETSERVERDEFAULTS GETSNAPSHOTDIFF
            GETSNAPSHOTDIFFLISTING GETSNAPSHOTTABLEDIRECTORYLIST GETLINKTARGET GETFILELINKSTATUS
            GETSTATUS GETECPOLICIES GETECCODECS GETTRASHROOTS GETSNAPSHOTLIST""",
        "PUT": """CREATE MKDIRS CREATESYMLINK RENAME SETREPLICATION SETOWNER SETPERMISSION SETTIMES
            RENEWDELEGATIONTOKEN CANCELDELEGATIONTOKEN MODIFYACLENTRIES REMOVEACLENTRIES
            REMOVEDEFAULTACL REMOVEACL SATISFYSTORAGEPOLICY SETACL SETXATTR REMOVEXATTR
            ENABLEECPOLICY DISABLEECPOLICY SETECPOLICY ALLOWSNAPSHOT DISALLOWSNAPSHOT
            CREATESNAPSHOT RENAMESNAPSHOT SETSTORAGEPOLICY SETQUOTA SETQUOTABYSTORAGETYPE""",
        "POST": "APPEND CONCAT TRUNCATE UNSETECPOLICY UNSETSTORAGEPOLICY",
        "DELETE": "DELETE DELETESNAPSHOT",
    }.items()
}
"""All of Hadoop's operations; those that are not implemented are refused by name."""


_CALLER = ("delegation", "doas", "user.name")
ANYBODY = "dr.who"
"""The user of requests that name none."""


@dataclass(frozen=True, slots=True)
class Rules:
    """The settings of WebHDFS that an administrator can choose."""

    parameters: ParameterRules = field(default_factory=ParameterRules)
    homes: str = "/user"
    """The parent of the home directories (dfs.user.home.dir.prefix)."""
    anybody: str = ANYBODY
    """The user of requests that name none (hadoop.http.staticuser.user)."""

    def caller(self, given: Given, address: str, port: int = 0) -> Caller:
        """Returns the user of `user.name`, who may act for the user in `doas`. Raises
        IllegalArgument."""
        user = self.parameters.user(given) or self.anybody
        other = given["doas"][0] if "doas" in given else ""
        if not other or other == user:
            return Caller(user, None, address, port)
        return Caller(other, user, address, port)


@dataclass(frozen=True, slots=True)
class Understood:
    """A parsed and validated request."""

    operation: Operation
    asked: Asked


@lru_cache(1024)
def _given_in(query: str) -> Given:
    """Parses a query and caches the result, because clients repeat most queries, such as
    `op=LISTSTATUS&user.name=ann`."""
    return given_in(query)


def given_by(request: HttpRequest) -> Given:
    """Returns the parameters of a request. Raises IllegalArgument."""
    if request.query_text:
        return _given_in(request.query_text)
    return {name.lower(): (value,) for name, value in request.query.items()}


def with_proof(given: Given, proof: Proof) -> Given:
    """Returns the parameters without those that name a caller, except the token of the proof."""
    kept = {name: texts for name, texts in given.items() if name not in _CALLER}
    return {**kept, "delegation": (proof.token,)} if proof.token else kept


def understood(
    request: HttpRequest,
    given: Given,
    caller: Caller,
    rules: Rules,
    client_name: str = "",
    surroundings: Surroundings | None = None,
) -> Understood:
    """Parses and validates a request. Raises IllegalArgument or Unsupported with Hadoop's messages.

    `client_name` holds the lease if the operation needs one.
    """
    verb = "GET" if request.method == "HEAD" else request.method
    text = given["op"][0] if "op" in given else ""
    name = text.upper()
    if name in ("", "NULL"):
        raise Unsupported("op=NULL is not supported")
    if name not in NAMES[verb]:
        raise invalid("op", f"{text} is not a valid {verb} operation.")
    values = rules.parameters.values(verb, given)
    operation = OPERATIONS.get((verb, name))
    if operation is None:
        raise Unsupported(f"op={refusal(name)}")
    check_required(operation, name, values)
    if name == "CREATE":
        check_new_file(request.raw_path or request.path)
    asked = Asked(
        path_of(request.raw_path or request.path),
        caller.user,
        values,
        xattr_names=tuple(filter(None, given.get("xattr.name", ()))),
        homes=rules.homes,
        client_name=client_name,
        surroundings=surroundings,
    )
    return Understood(operation, asked)
