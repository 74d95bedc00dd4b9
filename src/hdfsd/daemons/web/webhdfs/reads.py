"""Core. The operations of WebHDFS that read files' metadata and the state of the file system.

Texts and replies are those of Hadoop's NamenodeWebHdfsMethods.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from hdfsd.base.errors import FileNotFound
from hdfsd.client.acl_texts import ACTIONS, acl_entry_text
from hdfsd.daemons.web.webhdfs import json_blocks as blocks
from hdfsd.daemons.web.webhdfs import json_file_system as whole
from hdfsd.daemons.web.webhdfs.json_status import MODE, file_status, file_status_text
from hdfsd.daemons.web.webhdfs.parameters import LONG_MAX
from hdfsd.daemons.web.webhdfs.steps import (
    DONE_OTHERWISE,
    Asked,
    ListRows,
    Operation,
    Page,
    Reply,
    Rpc,
    Steps,
    changes,
    reads,
)
from hdfsd.protocol.wire.messages import Message, acl, client_namenode, erasure_coding

LIST_BEGIN, LIST_END = b'{"FileStatuses":{"FileStatus":[\n', b"\n]}}\n"


def _status(response: Any, asked: Asked) -> Reply:
    if not response.HasField("fs"):
        raise FileNotFound(f"File does not exist: {asked.path}")
    return {"FileStatus": file_status(response.fs)}


def _list(asked: Asked) -> Steps:
    """Lists a directory. A long listing is sent page by page."""
    begin, after = LIST_BEGIN, b""
    while True:
        page = yield ListRows(asked.path, after)
        rows = ",\n".join(page.rows).encode()
        if rows or not after:
            rows = begin + rows
        if not page.remaining or not page.rows:
            return rows + LIST_END
        yield rows
        begin, after = b",\n", page.last


def _list_one_page(asked: Asked) -> Steps:
    page = yield ListRows(asked.path, (asked.values["startafter"] or "").encode())
    return (
        f'{{"DirectoryListing":{{"partialListing":{{"FileStatuses":{{"FileStatus":['
        f'{",".join(page.rows)}]}}}},"remainingEntries":{page.remaining}}}}}'
    ).encode()


def rows_request(wanted: ListRows) -> Rpc:
    """Returns the call that gets the entries from a NameNode."""
    request = client_namenode.GetListingRequestProto(
        src=wanted.path, startAfter=wanted.after, needLocation=False
    )
    return Rpc("getListing", request)


def page_of(response: client_namenode.GetListingResponseProto, path: str) -> Page:
    """Converts a response of getListing to JSON. Raises FileNotFound."""
    if not response.HasField("dirList"):
        raise FileNotFound(f"File {path} does not exist.")
    rows = response.dirList.partialListing
    last = rows[-1].path if rows else b""
    return Page([file_status_text(row) for row in rows], response.dirList.remainingEntries, last)


def _blocks(asked: Asked) -> Message:
    length = asked.values["length"]
    return client_namenode.GetBlockLocationsRequestProto(
        src=asked.path,
        offset=asked.values["offset"],
        length=LONG_MAX if length is None else length,
    )


def _acl(response: acl.GetAclStatusResponseProto, asked: Asked) -> Reply:
    status = response.result
    shown = {
        "entries": [acl_entry_text(entry) for entry in status.entries],
        "group": status.group,
        "owner": status.owner,
        "permission": f"{status.permission.perm & MODE:o}",
        "stickyBit": status.sticky,
    }
    if not status.HasField("permission"):
        del shown["permission"]  # `.snapshot` has no permission.
    return {"AclStatus": shown}


def _access(asked: Asked) -> Message:
    mode = ACTIONS.index(asked.values["fsaction"])
    return client_namenode.CheckAccessRequestProto(path=asked.path, mode=mode)  # type: ignore[arg-type]


def _home(asked: Asked) -> Steps:
    yield from ()  # No call is needed.
    return {"Path": f"{asked.homes}/{asked.user}"}


def _policies(response: Any, asked: Asked) -> Reply:
    rows = [whole.storage_policy(policy) for policy in response.policies]
    return {"BlockStoragePolicies": {"BlockStoragePolicy": rows}}


def _erasure_coding_policy(response: Any, asked: Asked) -> Reply:
    if not response.HasField("ecPolicy"):
        return None
    return whole.erasure_coding_policy(response.ecPolicy)


_protocol = client_namenode
READS: Mapping[str, Operation] = {
    "GETFILESTATUS": reads(
        "getFileInfo", lambda asked: _protocol.GetFileInfoRequestProto(src=asked.path), _status
    ),
    "GETFILELINKSTATUS": reads(
        "getFileLinkInfo",
        lambda asked: _protocol.GetFileLinkInfoRequestProto(src=asked.path),
        _status,
    ),
    "GETLINKTARGET": reads(
        "getLinkTarget",
        lambda asked: _protocol.GetLinkTargetRequestProto(path=asked.path),
        lambda response, asked: {"Path": response.targetPath},
    ),
    "LISTSTATUS": Operation(_list),
    "LISTSTATUS_BATCH": Operation(_list_one_page),
    "GETCONTENTSUMMARY": reads(
        "getContentSummary",
        lambda asked: _protocol.GetContentSummaryRequestProto(path=asked.path),
        lambda response, asked: whole.content_summary(response.summary),
    ),
    "GETQUOTAUSAGE": reads(
        "getQuotaUsage",
        lambda asked: _protocol.GetQuotaUsageRequestProto(path=asked.path),
        lambda response, asked: whole.quota_usage(response.usage),
    ),
    "GET_BLOCK_LOCATIONS": reads(
        "getBlockLocations",
        _blocks,
        lambda response, asked: blocks.located_blocks(response.locations),
    ),
    "GETFILEBLOCKLOCATIONS": reads(
        "getBlockLocations",
        _blocks,
        lambda response, asked: blocks.block_locations(response.locations),
    ),
    "GETACLSTATUS": reads(
        "getAclStatus", lambda asked: acl.GetAclStatusRequestProto(src=asked.path), _acl
    ),
    "CHECKACCESS": changes("checkAccess", _access, "fsaction", reply=DONE_OTHERWISE),
    "GETHOMEDIRECTORY": Operation(_home),
    "GETALLSTORAGEPOLICY": reads(
        "getStoragePolicies", lambda asked: _protocol.GetStoragePoliciesRequestProto(), _policies
    ),
    "GETSTORAGEPOLICY": reads(
        "getStoragePolicy",
        lambda asked: _protocol.GetStoragePolicyRequestProto(path=asked.path),
        lambda response, asked: {
            "BlockStoragePolicy": whole.storage_policy(response.storagePolicy)
        },
    ),
    "GETSERVERDEFAULTS": reads(
        "getServerDefaults",
        lambda asked: _protocol.GetServerDefaultsRequestProto(),
        lambda response, asked: whole.server_defaults(response.serverDefaults),
    ),
    "GETSTATUS": reads(
        "getFsStats",
        lambda asked: _protocol.GetFsStatusRequestProto(),
        lambda response, asked: {
            "FsStatus": {
                "capacity": response.capacity,
                "remaining": response.remaining,
                "used": response.used,
            }
        },
    ),
    "GETECPOLICY": reads(
        "getErasureCodingPolicy",
        lambda asked: erasure_coding.GetErasureCodingPolicyRequestProto(src=asked.path),
        _erasure_coding_policy,
    ),
    "GETECPOLICIES": reads(
        "getErasureCodingPolicies",
        lambda asked: erasure_coding.GetErasureCodingPoliciesRequestProto(),
        lambda response, asked: whole.erasure_coding_policies(response.ecPolicies),
    ),
    "GETECCODECS": reads(
        "getErasureCodingCodecs",
        lambda asked: erasure_coding.GetErasureCodingCodecsRequestProto(),
        lambda response, asked: whole.erasure_coding_codecs(response.codec),
    ),
}
"""The GET operations on metadata and the file system's state, by name."""
