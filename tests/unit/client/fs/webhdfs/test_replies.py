"""Replies of WebHDFS that the transcripts of tests/interop/data/schemes do not contain."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import AccessControl
from hdfsd.client.fs.webhdfs import replies


def test_errors_without_a_message() -> None:
    page = replies.fault(401, "Authentication required", b"<html>", "op=OPEN")
    assert isinstance(page, AccessControl)
    assert page.message.endswith("code=401, op=OPEN, message=Authentication required")
    body = b'{"RemoteException": {"javaClassName": "a.B", "message": null}}'
    assert replies.fault(500, "", body, "op=OPEN").message == "a.B"


@pytest.mark.parametrize("name", ["..", "a/..", "/etc"])
def test_a_listing_names_only_entries_of_its_directory(name: str) -> None:
    with pytest.raises(ValueError, match="is not the name of a file"):
        replies.listing({"FileStatuses": {"FileStatus": [{"pathSuffix": name}]}}, "/d")


def test_quotas_of_storage_types() -> None:
    row = {"fileAndDirectoryCount": 1, "quota": -1, "spaceConsumed": 2, "spaceQuota": -1}
    by_type = {"SSD": {"quota": 9, "consumed": 2}}
    assert replies.quota_usage({"QuotaUsage": row | {"typeQuota": by_type}}).by_type == {
        "SSD": (9, 2)
    }
