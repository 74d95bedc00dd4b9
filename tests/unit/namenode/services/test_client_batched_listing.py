"""getBatchedListing: its limits, its pages, and errors of single paths."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.small_namenode import HandlerRig
from tests.unit.namenode.services.test_client_reads import make_file, with_nodes


def pages(
    rig: HandlerRig, paths: Sequence[str], user: str = "hdfs", *, located: bool = False
) -> Iterator[c.GetBatchedListingResponseProto]:
    key = b""
    while True:
        request = c.GetBatchedListingRequestProto(paths=paths, startAfter=key, needLocation=located)
        page = rig.ask("get_batched_listing", request, user)
        yield page
        if not page.hasMore:
            return
        key = page.startAfter


def names(page: c.GetBatchedListingResponseProto) -> list[tuple[int, list[str]]]:
    return [(p.parentIdx, [s.path.decode() for s in p.partialListing]) for p in page.listings]


def tree(limit: int) -> HandlerRig:
    rig = with_nodes(dfs__ls__limit=str(limit), dfs__batched__ls__limit="4")
    for path in ("/a/1", "/a/2", "/a/3", "/b/1", "/empty/x"):
        make_file(rig, path, 10, 10)
    rig.ask("delete", c.DeleteRequestProto(src="/empty/x", recursive=False), call_id=99)
    return rig


def test_one_call_lists_several_directories() -> None:
    (page,) = pages(tree(1000), ["/a", "/empty", "/b", "/a/2"])
    assert names(page) == [(0, ["1", "2", "3"]), (1, []), (2, ["1"]), (3, [""])]


@pytest.mark.parametrize("located", [False, True])
@pytest.mark.parametrize("limit", [1, 2, 3, 4, 5, 6, 7])
def test_pages_contain_each_entry_once(limit: int, *, located: bool) -> None:
    paths = ["/a", "/a/1", "/empty", "/b"]
    found: list[tuple[int, str]] = []
    for page in pages(tree(limit), paths, located=located):
        part = [(index, name) for index, listed in names(page) for name in listed]
        assert len(part) <= 2 * limit
        found += part
        if located:
            statuses = [s for p in page.listings for s in p.partialListing]
            assert all(len(s.locations.blocks) == 2 for s in statuses)
    assert found == [(0, "1"), (0, "2"), (0, "3"), (1, ""), (3, "1")]


def test_an_error_for_one_path_does_not_stop_the_listing() -> None:
    rig = tree(1000)
    rig.ask(
        "mkdirs", c.MkdirsRequestProto(src="/secret", masked={"perm": 0o700}, createParent=True)
    )
    (page,) = pages(rig, ["/missing", "/secret", "/b"], "alice")
    assert names(page) == [(0, []), (1, []), (2, ["1"])]
    missing, secret, fine = page.listings
    assert missing.exception.className == "java.io.FileNotFoundException"
    assert missing.exception.message == "Path /missing does not exist"
    assert secret.exception.className == "org.apache.hadoop.security.AccessControlException"
    assert secret.exception.message.startswith("Permission denied: user=alice")
    assert not fine.HasField("exception")


def test_the_number_of_paths_is_limited() -> None:
    with pytest.raises(IllegalArgument, match=r"Too many source paths \(5 > 4\)"):
        next(pages(tree(1000), ["/a"] * 5))
