"""The extension grants exactly what Python grants, in runs of several users, while ACLs, modes,
owners and groups change."""

import asyncio
from collections import Counter
from itertools import count
from random import Random

import pytest

from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.protocol.rpc import shared_runs
from hdfsd.protocol.wire.messages import Message, acl
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.twin_seeds import comparable
from tests.unit.namenode.calls.test_native_calls import MODE, write_one_block
from tests.unit.protocol.rpc.test_shared_runs import Peer, connect, turn

pytestmark = pytest.mark.usefixtures("extension")

USERS, GROUPS = ("ann", "bob", "cy", "di"), ("red", "green", "blue")
PATHS = ("/a", "/a/b", "/a/b/f")
METHODS = ("getFileInfo", "getListing", "getContentSummary", "getBlockLocations", "mkdirs")
Entry = acl.AclEntryProto
GRANTED = Principal.granted


@pytest.fixture(autouse=True)
def _always_gather(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shared_runs, "UNGATHERED", 0)
    monkeypatch.setattr(shared_runs, "BUSY_MIN", 100)


def change_of_rights(random: Random) -> tuple[str, Message]:
    pick, path = random.choice, random.choice(PATHS)
    named = [(Entry.USER, pick(USERS)), *((Entry.GROUP, one) for one in random.sample(GROUPS, 2))]
    entries = [
        Entry(type=kind, scope=Entry.ACCESS, name=name, permissions=pick((0, 1, 1, 4, 4, 3, 7, 7)))
        for kind, name in named
    ]
    mode = {"perm": pick((0o777, 0o775, 0o771, 0o717, 0o177))}
    changes = {
        "modify_acl_entries": acl.ModifyAclEntriesRequestProto(src=path, aclSpec=entries),
        "set_permission": c.SetPermissionRequestProto(src=path, permission=mode),
        "set_owner": c.SetOwnerRequestProto(src=path, username=pick(USERS), groupname=pick(GROUPS)),
        "remove_acl": acl.RemoveAclRequestProto(src=path),
    }
    return random.choices(list(changes.items()), (4, 2, 1, 1))[0]


def call(method: str, directory: str, call_id: int) -> bytes:
    request = {
        "getFileInfo": c.GetFileInfoRequestProto(src=PATHS[2]),
        "getListing": c.GetListingRequestProto(src=directory, startAfter=b"", needLocation=False),
        "getContentSummary": c.GetContentSummaryRequestProto(path=directory),
        "getBlockLocations": c.GetBlockLocationsRequestProto(src=PATHS[2], offset=0, length=9),
        "mkdirs": c.MkdirsRequestProto(
            src=f"{directory}/{call_id}", masked=MODE, createParent=False
        ),
    }[method]
    return frame_of(method, request.SerializeToString(), call_id)


async def play(*, extension: bool) -> tuple[list[object], Counter[str], ServedNameNode]:
    """Returns all replies, the number of allowed calls of each method, and the NameNode."""
    node = ServedNameNode(extension=extension, dfs__block__access__token__enable="true")
    principals = {user: Principal(user, is_superuser=user == "hdfs") for user in (*USERS, "hdfs")}
    node.context._principal_of = principals.__getitem__
    node.ask("mkdirs", c.MkdirsRequestProto(src=PATHS[1], masked=MODE, createParent=True))
    write_one_block(node, PATHS[2])
    peers = [await connect(node, Peer("10.1.2.3", 1), user) for user in principals]
    node.answered_natively.clear()
    random, call_ids, replies, allowed = Random(0), count(100), [], Counter()
    for _ in range(250):
        node.ask(*change_of_rights(random))
        user, method = random.choice(USERS), random.choice(METHODS)
        principals[user] = Principal(user, frozenset(random.sample(GROUPS, random.randrange(4))))
        random.shuffle(peers)
        frames = [call(method, random.choice(PATHS[:2]), next(call_ids)) for _ in peers]
        for (reply,) in await turn(peers, frames):
            replies.append(comparable(node, method, reply))
            allowed[method] += reply.fault is None
    return replies, allowed, node


def test_the_extension_answers_all_allowed_calls_and_no_others() -> None:
    replies, allowed, node = asyncio.run(play(extension=True))
    assert replies == asyncio.run(play(extension=False))[0]
    assert node.answered_natively == allowed
    assert 0.2 < allowed.total() / len(replies) < 0.8
    assert node.longest_run > len(USERS)


def ignores_the_acl(who, permission, entries) -> int:
    return GRANTED(who, permission, None)


def ignores_the_mask(who, permission, entries) -> int:
    unmasked = permission._replace(mode=permission.mode | 0o070)
    return GRANTED(who, unmasked if entries else permission, entries)


def joins_the_rights_of_groups(who, permission, entries) -> int:
    joined = sum(bit for bit in (1, 2, 4) if GRANTED(who, permission, entries) >> bit & 1)
    return sum((joined & bits == bits) << bits for bits in range(8))


@pytest.mark.parametrize("bug", [ignores_the_acl, ignores_the_mask, joins_the_rights_of_groups])
@pytest.mark.planted
def test_a_planted_bug_that_grants_too_much_is_found(bug, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Principal, "granted", bug)
    wrong, right = (asyncio.run(play(extension=each))[1] for each in (True, False))
    assert wrong.total() > right.total()
