"""Core. The operations of HttpFS: which exist, and where their parameters differ from WebHDFS.

What an operation calls, and its reply, are in web.webhdfs.operations. Source: Hadoop's
HttpFSServer, HttpFSParametersProvider and FSOperations.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any

from hdfsd.base import uris
from hdfsd.base.errors import IllegalArgument, IOFault, Unsupported
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules, Values
from hdfsd.daemons.web.webhdfs.query import Given, path_of

_USERS = ("user.name", "doas")
"""The parameters that name users. web.httpfs.callers checks them, and allows more characters than
WebHDFS."""
_SIZES = ("length", "blocksize", "replication")
_NO_SIZE = "-1"
"""The value that selects the default for the parameters in `_SIZES`."""


@dataclass(frozen=True, slots=True)
class HttpFsOperation:
    executor: str
    """The name of Hadoop's class for the operation, under which INSTRUMENTATION lists its times."""
    counter: str
    """The operation's attribute in the bean ServerActivity-HttpFSServer; "" if it has none."""


@dataclass(frozen=True, slots=True)
class HttpFsRequest:
    verb: str
    name: str
    operation: HttpFsOperation
    path: str
    """The path in HDFS."""
    given: Given
    values: Values
    has_data: bool
    """Whether the request has the contents of a file as its body."""
    filter: str
    """A glob that selects entries from a listing; "" selects all."""


def _rows(table: str) -> Mapping[tuple[str, str], HttpFsOperation]:
    found = {}
    for line in table.strip().splitlines():
        verb, name, executor, *counter = line.split()
        found[verb, name] = HttpFsOperation(executor, "".join(counter))
    return MappingProxyType(found)


OPERATIONS = _rows("""
GET OPEN FSOpen OpsOpen
GET GETFILESTATUS FSFileStatus OpsStat
GET LISTSTATUS FSListStatus OpsListing
GET LISTSTATUS_BATCH FSListStatusBatch OpsListing
GET GETHOMEDIRECTORY FSHomeDir
GET INSTRUMENTATION Instrumentation
GET GETCONTENTSUMMARY FSContentSummary
GET GETQUOTAUSAGE FSQuotaUsage
GET GETFILECHECKSUM FSFileChecksum
GET GETFILEBLOCKLOCATIONS FSFileBlockLocations
GET GET_BLOCK_LOCATIONS FSFileBlockLocationsLegacy
GET GETACLSTATUS FSAclStatus
GET GETXATTRS FSGetXAttrs
GET LISTXATTRS FSListXAttrs
GET GETTRASHROOT FSTrashRoot
GET GETTRASHROOTS FSGetTrashRoots OpsTrashRoots
GET GETALLSTORAGEPOLICY FSGetAllStoragePolicies
GET GETSTORAGEPOLICY FSGetStoragePolicy
GET GETSNAPSHOTDIFF FSGetSnapshotDiff
GET GETSNAPSHOTDIFFLISTING FSGetSnapshotDiffListing
GET GETSNAPSHOTTABLEDIRECTORYLIST FSGetSnapshottableDirListing
GET GETSNAPSHOTLIST FSGetSnapshotListing
GET GETSERVERDEFAULTS FSGetServerDefaults
GET CHECKACCESS FSAccess OpsCheckAccess
GET GETECPOLICY FSGetErasureCodingPolicy
GET GETECPOLICIES FSGetErasureCodingPolicies OpsAllECPolicies
GET GETECCODECS FSGetErasureCodingCodecs OpsECCodecs
GET GETFILELINKSTATUS FSFileLinkStatus OpsStat
GET GETSTATUS FSStatus OpsStatus
GET GETDELEGATIONTOKEN DelegationToken
PUT CREATE FSCreate OpsCreate
PUT MKDIRS FSMkdirs OpsMkdir
PUT RENAME FSRename OpsRename
PUT SETOWNER FSSetOwner
PUT SETPERMISSION FSSetPermission
PUT SETREPLICATION FSSetReplication
PUT SETTIMES FSSetTimes
PUT SETACL FSSetAcl
PUT MODIFYACLENTRIES FSModifyAclEntries
PUT REMOVEACLENTRIES FSRemoveAclEntries
PUT REMOVEDEFAULTACL FSRemoveDefaultAcl
PUT REMOVEACL FSRemoveAcl
PUT SETXATTR FSSetXAttr
PUT REMOVEXATTR FSRemoveXAttr
PUT SETSTORAGEPOLICY FSSetStoragePolicy
PUT SATISFYSTORAGEPOLICY FSSatisyStoragePolicy
PUT SETECPOLICY FSSetErasureCodingPolicy
PUT ALLOWSNAPSHOT FSAllowSnapshot
PUT DISALLOWSNAPSHOT FSDisallowSnapshot
PUT CREATESNAPSHOT FSCreateSnapshot
PUT RENAMESNAPSHOT FSRenameSnapshot
POST APPEND FSAppend OpsAppend
POST CONCAT FSConcat
POST TRUNCATE FSTruncate OpsTruncate
POST UNSETSTORAGEPOLICY FSUnsetStoragePolicy
POST UNSETECPOLICY FSUnSetErasureCodingPolicy
DELETE DELETE FSDelete OpsDelete
DELETE DELETESNAPSHOT FSDeleteSnapshot
""")
"""The operations by HTTP method and name. Hadoop's HttpFS handles GETDELEGATIONTOKEN apart from the
others."""
_NAMES = frozenset(name for _, name in OPERATIONS)
_TOKENS = frozenset(("RENEWDELEGATIONTOKEN", "CANCELDELEGATIONTOKEN"))
_AT_ROOT = frozenset(("GETHOMEDIRECTORY", "INSTRUMENTATION"))
_DEFAULTS: Mapping[str, Mapping[str, Any]] = {
    "CREATE": {"permission": 0o755},
    "SETPERMISSION": {"permission": 0o755},
    "GETXATTRS": {"encoding": "TEXT"},
    "CHECKACCESS": {"fsaction": "---"},
}


def understood(verb: str, path: str, given: Given, rules: ParameterRules) -> HttpFsRequest:
    """Parses a request; `path` is still percent-encoded. Raises RemoteFault, with Hadoop's messages
    for wrong operations."""
    if "op" not in given:
        raise IllegalArgument("Missing Operation parameter [op]")
    name = given["op"][0].upper()
    if name in _TOKENS:
        raise Unsupported(f"{name}: this gateway issues tokens only with Kerberos")
    if name not in _NAMES:
        raise IllegalArgument(f"Invalid Operation [{given['op'][0]}]")
    operation = OPERATIONS.get((verb, name))
    if operation is None:
        raise IOFault(f"Invalid HTTP {verb} operation [{name}]")
    where = uris.normalized(path_of(path))
    if name in _AT_ROOT and where != "/":
        raise Unsupported(f"Operation [{name}], invalid path [{where}], must be /")
    given = {key: texts for key, texts in given.items() if _is_set(key, texts[0])}
    values = dict(rules.values(verb, given))
    for key, default in _DEFAULTS.get(name, {}).items():
        if key not in given:
            values[key] = default
    return HttpFsRequest(
        verb,
        name,
        operation,
        where,
        given,
        values,
        has_data=_has_data(given),
        filter=given["filter"][0] if name == "LISTSTATUS" and "filter" in given else "",
    )


def _is_set(name: str, text: str) -> bool:
    if name in _USERS or (text == _NO_SIZE and name in _SIZES):
        return False
    return bool(text.strip())


def _has_data(given: Given) -> bool:
    text = given.get("data", ("false",))[0]
    if text.lower() not in ("true", "false"):
        raise IllegalArgument(
            f"Parameter [data], invalid value [{text}], value must be [a boolean]"
        )
    return text.lower() == "true"
