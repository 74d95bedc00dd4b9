"""satisfier: requests are xattrs, and a satisfier gets each of them once."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.config.replicas.storage_policies import PolicySettings
from hdfsd.base.errors import IOFault
from hdfsd.journal.editlog.ops import XATTR_USER, XAttr
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate.satisfier import satisfy_storage_policy, take_request
from hdfsd.namenode.namespace.state.tree import Namespace

MARK = XAttr(XATTR_USER, "hdfs.sps", None)


@pytest.fixture
def files(world: Any) -> list[int]:
    """The ids of /a, /b and /c, in a namespace with a satisfier."""
    world.ns.limits = replace(
        world.ns.limits, policies=PolicySettings(has_satisfier=True, satisfier_paths_max=3)
    )
    return [world.write(path, 1) for path in ("/a", "/b", "/c")]


def ask(world: Any, *paths: str) -> None:
    for path in paths:
        world.do(satisfy_storage_policy, path)


def take_all(ns: Namespace, client_id: bytes = b"one") -> list[int | None]:
    return list(iter(lambda: take_request(ns, client_id), None))


def test_requests_are_taken_once_and_in_order(world: Any, files: list[int]) -> None:
    world.write("/empty")
    ask(world, "/b", "/empty", "/a", "/b")
    assert world.ns.xattrs[world.ns.lookup("/a")] == (MARK,)
    assert take_all(world.ns) == [files[1], files[0]]
    world.do(mutate.set_xattr, "/a", XAttr(XATTR_USER, "other", None), 1)
    assert take_all(world.ns) == []
    world.do(mutate.remove_xattr, "/a", MARK)
    ask(world, "/a")
    assert take_all(world.ns) == [files[0]]


def test_a_new_satisfier_gets_unfinished_requests_first(world: Any, files: list[int]) -> None:
    ask(world, "/a", "/b")
    take_all(world.ns)
    world.do(mutate.remove_xattr, "/a", MARK)
    ask(world, "/c")
    assert take_all(world.ns, b"two") == files[1:]


def test_requests_follow_renames_and_end_with_deletions(world: Any, files: list[int]) -> None:
    ask(world, "/a", "/b")
    world.do(mutate.rename, "/a", "/z", overwrite=False)
    world.do(mutate.delete, "/b", False)
    assert len(world.ns.satisfier_queue) == 1
    assert take_all(world.ns) == [files[0]]


def test_refusals(world: Any, files: list[int]) -> None:
    assert world.refusal(satisfy_storage_policy, "/no")[0] == "FileNotFoundException"
    refused = world.refusal(satisfy_storage_policy, "/a", who=world.bob)
    assert refused[0] == "AccessControlException"
    ask(world, "/")
    assert "hdfs.sps already exists" in world.refusal(satisfy_storage_policy, "/")[1]
    ask(world, "/a", "/b")
    assert "queue limit: 3 exceeded" in world.refusal(satisfy_storage_policy, "/c")[1]


def test_without_a_satisfier(world: Any) -> None:
    assert world.refusal(satisfy_storage_policy, "/")[0] == "UnsupportedActionException"
    with pytest.raises(IOFault, match="SPS service mode is NONE"):
        take_request(world.ns, b"one")
