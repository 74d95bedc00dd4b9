"""The block tokens in a NameNode's replies, and the keys that its DataNodes get."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from inspect import iscoroutine
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, FileNotFound
from hdfsd.base.ids import Block, InodeId
from hdfsd.namenode.calls import block_access
from hdfsd.namenode.calls.block_access import BlockAccess
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.services.namenode import PeerService
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.security.tokens.block_tokens import AccessMode, BlockTokenIdentifier
from hdfsd.protocol.wire.messages import acl, datanode, erasure_coding, hdfs, namenode
from hdfsd.protocol.wire.messages import client_namenode as c
from simulator.ports.randomness import SimDice
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import POOL, HandlerRig, block_of, call, extended
from tests.support.sizes import SetSizes

ON = {
    "dfs__block__access__token__enable": "true",
    "dfs__block__access__key__update__interval": "8s",
}
READ, WRITE, COPY = AccessMode.READ, AccessMode.WRITE, AccessMode.COPY


class Rig(HandlerRig):
    """A NameNode with three DataNodes, and the keys that the first of them has received."""

    def __init__(self, **keys: Any) -> None:
        super().__init__(**ON | keys)
        self.keys = DataNodeKeys(self.settings.block_tokens)
        request = datanode.RegisterDatanodeRequestProto(registration=registration("dn1", 1))
        address = request.registration.datanodeID.ipAddr
        accepted = self.datanode.register_datanode(request, call(address=address)).registration
        self.keys.merge("nn", POOL, accepted.keys, now_ms=self.clock.wall_ms())
        self.add_nodes("dn1", "dn2", "dn3")
        self._calls = 0
        if self.state.is_active:
            self.chmod("/", 0o777)

    def ask(self, handler: str, request: Any, user: str = "alice", **about: Any) -> Any:
        self._calls += 1
        return super().ask(handler, request, user, **{"call_id": self._calls, **about})

    def chmod(self, path: str, mode: int) -> None:
        wanted = acl.FsPermissionProto(perm=mode)
        self.ask("set_permission", c.SetPermissionRequestProto(src=path, permission=wanted), "hdfs")

    def begin(
        self, path: str, user: str = "alice", mode: int = 0o600, *, block_bytes: int = 1024
    ) -> hdfs.LocatedBlockProto:
        """Creates a file with one open block. The lease's holder has the name of the user."""
        request = c.CreateRequestProto(
            src=path,
            masked=acl.FsPermissionProto(perm=mode),
            clientName=user,
            createFlag=1,
            createParent=False,
            replication=2,
            blockSize=block_bytes,
        )
        self.ask("create", request, user)
        added = self.ask("add_block", c.AddBlockRequestProto(src=path, clientName=user), user)
        return added.block

    def write(self, path: str, blocks: int = 1) -> Block:
        block = block_of(self.begin(path), 10)
        for _ in range(blocks - 1):
            self.received(block, "dn1")
            more = c.AddBlockRequestProto(src=path, clientName="alice", previous=extended(block))
            block = block_of(self.ask("add_block", more).block, 10)
        self.received(block, "dn1")
        done = c.CompleteRequestProto(src=path, clientName="alice", last=extended(block))
        assert self.ask("complete", done).result
        return block

    def rights(self, block: hdfs.LocatedBlockProto, mode: AccessMode) -> BlockTokenIdentifier:
        """Checks a block's token as a DataNode does, and returns its content."""
        self.keys.check_access(block.blockToken, block.b, mode, now_ms=self.clock.wall_ms())
        content = BlockTokenIdentifier.decode(block.blockToken.identifier)
        assert (content.modes, block.blockToken.kind) == ((mode,), "HDFS_BLOCK_TOKEN")
        return content

    def key_updates(self, node: datanode.DatanodeRegistrationProto | None = None) -> int:
        """Sends a heartbeat, and returns the number of key updates in the reply."""
        request = datanode.HeartbeatRequestProto(registration=node or self.nodes["dn1"])
        commands = self.datanode.send_heartbeat(request, call()).cmds
        updates = [one.keyUpdateCmd.keys for one in commands if one.HasField("keyUpdateCmd")]
        for keys in updates:
            self.keys.merge("nn", POOL, keys, now_ms=self.clock.wall_ms())
        return len(updates)


def additional(path: str, holder: str, block: Block) -> c.GetAdditionalDatanodeRequestProto:
    return c.GetAdditionalDatanodeRequestProto(
        src=path, blk=extended(block), numAdditionalNodes=1, clientName=holder
    )


def new_stamp(block: Block) -> c.UpdateBlockForPipelineRequestProto:
    return c.UpdateBlockForPipelineRequestProto(block=extended(block), clientName="alice")


def test_writers_get_tokens_for_the_storages_of_their_pipelines() -> None:
    rig = Rig()
    added = rig.begin("/f", mode=0)
    content, block = rig.rights(added, WRITE), block_of(added)
    assert (content.user, content.storage_types) == ("alice", (hdfs.DISK, hdfs.DISK))
    assert list(content.storage_ids) == added.storageIDs
    retried = rig.ask("add_block", c.AddBlockRequestProto(src="/f", clientName="alice")).block
    assert rig.rights(retried, WRITE) == content
    more = rig.ask("get_additional_datanode", additional("/f", "alice", block)).block
    assert list(rig.rights(more, COPY).storage_ids) == more.storageIDs != []
    renewed = rig.ask("update_block_for_pipeline", new_stamp(block)).block
    assert rig.rights(renewed, WRITE).storage_ids == ()


def test_each_unit_of_a_group_has_a_token_for_its_own_id() -> None:
    rig = Rig()
    rig.add_nodes("dn4", "dn5", "dn6", "dn7")
    striped = erasure_coding.SetErasureCodingPolicyRequestProto(src="/")
    rig.ask("set_erasure_coding_policy", striped, "hdfs")
    added = rig.begin("/f", block_bytes=1 << 20)
    renew = c.UpdateBlockForPipelineRequestProto(block=added.b, clientName="alice")
    renewed = rig.ask("update_block_for_pipeline", renew).block
    request = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=1)
    read = rig.ask("get_block_locations", request).locations.lastBlock
    for group, mode, count in ((added, WRITE, 7), (renewed, WRITE, 9), (read, READ, 7)):
        assert sorted(group.blockIndices) == list(range(count))
        for index, token in zip(group.blockIndices, group.blockTokens, strict=True):
            unit = hdfs.LocatedBlockProto(b=group.b, blockToken=token)
            unit.b.blockId += index
            rig.rights(unit, mode)


def test_an_append_gets_a_token_and_so_does_its_retry_by_the_same_user() -> None:
    rig = Rig()
    rig.write("/f")
    request = c.AppendRequestProto(src="/f", clientName="alice")
    for _ in range(2):
        assert rig.rights(rig.ask("append", request, call_id=99).block, WRITE).storage_ids
    with pytest.raises(AccessControl):
        rig.ask("append", request, "eve", call_id=99)


def test_the_name_of_a_lease_holder_gives_other_users_no_token() -> None:
    rig = Rig()
    block = block_of(rig.begin("/f"))
    before = rig.dump()
    for handler, request in (
        ("add_block", c.AddBlockRequestProto(src="/f", clientName="alice")),
        (
            "add_block",
            c.AddBlockRequestProto(src="/f", clientName="alice", previous=extended(block)),
        ),
        ("get_additional_datanode", additional("/f", "alice", block)),
        ("update_block_for_pipeline", new_stamp(block)),
    ):
        with pytest.raises(AccessControl, match="user=eve, access=WRITE"):
            rig.ask(handler, request, "eve")
    assert rig.dump() == before


def test_a_lease_gives_no_token_for_the_block_of_another_file() -> None:
    rig = Rig()
    secret = rig.write("/secret")
    rig.begin("/own", "eve")
    with pytest.raises(AccessControl, match="is not the last block of /own"):
        rig.ask("get_additional_datanode", additional("/own", "eve", secret), "eve")


def test_a_writer_goes_on_after_its_file_got_another_owner() -> None:
    rig = Rig()
    block = block_of(rig.begin("/f"))
    rig.ask("set_owner", c.SetOwnerRequestProto(src="/f", username="bob"), "hdfs")
    rig.rights(rig.ask("update_block_for_pipeline", new_stamp(block)).block, WRITE)


@pytest.mark.parametrize("blocks_per_step", [1000, 2])
def test_readers_get_a_token_for_each_block(set_sizes: SetSizes, blocks_per_step: int) -> None:
    set_sizes(located_blocks_step=blocks_per_step)
    rig = Rig()
    rig.write("/f", blocks=3)
    for handler, request in (
        ("get_block_locations", c.GetBlockLocationsRequestProto(src="/f", offset=0, length=99)),
        ("get_located_file_info", c.GetLocatedFileInfoRequestProto(src="/f", needBlockToken=True)),
    ):
        reply = rig.ask(handler, request)
        reply = asyncio.run(reply) if iscoroutine(reply) else reply
        located = getattr(reply, "fs", reply).locations
        users = [rig.rights(one, READ).user for one in (*located.blocks, located.lastBlock)]
        assert users == ["alice"] * 4
        with pytest.raises(AccessControl, match="user=eve, access=READ"):
            rig.ask(handler, request, "eve")


def test_calls_that_need_no_permission_to_read_give_no_tokens() -> None:
    rig = Rig()
    rig.write("/f")
    listing = c.GetListingRequestProto(src="/", startAfter=b"", needLocation=True)
    batch = c.GetBatchedListingRequestProto(paths=["/"], startAfter=b"", needLocation=True)
    for status in (
        rig.ask("get_listing", listing, "eve").dirList.partialListing[0],
        rig.ask("get_batched_listing", batch, "eve").listings[0].partialListing[0],
        rig.ask("get_located_file_info", c.GetLocatedFileInfoRequestProto(src="/f"), "eve").fs,
    ):
        (block,) = status.locations.blocks
        assert block.blockToken.password == status.locations.lastBlock.blockToken.password == b""


@pytest.mark.parametrize("active", [True, False])
def test_registered_datanodes_get_new_keys_at_once_and_then_again(active: bool) -> None:
    rig = Rig(active=active)
    first, updates = rig.keys.signer().key.key_id, []
    for _ in range(10):
        rig.clock.ms += 1000
        updates.append(rig.key_updates())
    assert updates == [0, 1] * 5
    assert rig.keys.signer().key.key_id == first + 1
    rig.clock.ms += 5_999
    assert rig.key_updates() == 1
    rig.clock.ms += 1
    assert (rig.key_updates(), rig.keys.signer().key.key_id) == (1, first + 2)
    assert rig.key_updates(registration("stranger", 9)) == 0


@pytest.mark.parametrize(("node", "part"), [("nn1", 0), ("nn2", 1)])
def test_each_namenode_has_its_own_range_of_key_ids(node: str, part: int) -> None:
    assert Rig(dfs__ha__namenode__id=node).keys.signer().key.key_id // (2**30 - 1) == part


def test_only_superusers_get_the_keys() -> None:
    rig, nothing = Rig(), None
    service = PeerService(rig.context, *[nothing] * 4)  # type: ignore[arg-type]
    keys = service.get_block_keys(namenode.GetBlockKeysRequestProto(), call()).keys
    assert keys.currentKey.keyBytes == rig.keys.signer().key.secret
    with pytest.raises(AccessControl):
        service.get_block_keys(namenode.GetBlockKeysRequestProto(), call(user="alice"))


def test_data_encryption_keys_exist_only_for_encrypted_transfers() -> None:
    request = c.GetDataEncryptionKeyRequestProto()
    rig = Rig()
    assert not rig.ask("get_data_encryption_key", request).HasField("dataEncryptionKey")
    encrypting = replace(rig.settings.block_tokens, encrypts_transfers=True)
    settings = replace(rig.settings, block_tokens=encrypting)
    rig.context.block_access = BlockAccess(settings, rig.state, rig.clock, SimDice("other"))
    assert rig.key_updates() == 1
    key = rig.ask("get_data_encryption_key", request).dataEncryptionKey
    now_ms = rig.clock.wall_ms()
    assert rig.keys.encryption_key(POOL, key.keyId, key.nonce, now_ms=now_ms) == key.encryptionKey


def test_a_readers_token_has_its_full_lifetime_less_a_moment() -> None:
    rig = Rig()
    access, lifetime_ms = rig.context.block_access, rig.settings.block_tokens.token_lifetime_ms
    assert access is not None
    for step_ms in (*[17] * 8, -500):
        rig.clock.ms += step_ms
        blocks = [hdfs.LocatedBlockProto(b={"poolId": POOL, "blockId": n}) for n in (8, 7, 7, 9)]
        access.allow_reading(blocks, "alice")
        (issued_ms,) = {rig.rights(block, READ).expiry_ms - lifetime_ms for block in blocks}
        assert 0 <= rig.clock.wall_ms() - issued_ms < block_access.TEMPLATE_MS
        assert issued_ms % block_access.TEMPLATE_MS == 0


def test_only_the_newer_writers_keep_their_right_when_there_are_too_many(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(block_access, "WRITERS_MAX", 6)
    rig = Rig()
    rig.begin("/f", "c", 0o666)
    access, file_id = rig.context.block_access, InodeId(rig.state.namespace.last_inode_id)
    assert access is not None
    for user in "adefgh":
        access.require_writer(Principal(user), file_id, "lease")
    rig.chmod("/f", 0o444)
    for user in "efgh":
        access.require_writer(Principal(user), file_id, "lease")
    for user in "ad":
        with pytest.raises(AccessControl):
            access.require_writer(Principal(user), file_id, "lease")
    with pytest.raises(FileNotFound):
        access.require_writer(Principal("c"), InodeId(file_id + 1), "lease")


def test_only_the_last_of_several_blocks_gets_a_token_for_a_copy() -> None:
    rig = Rig()
    last = rig.write("/f", blocks=3)
    rig.ask("append", c.AppendRequestProto(src="/f", clientName="alice"))
    rig.rights(rig.ask("get_additional_datanode", additional("/f", "alice", last)).block, COPY)
    with pytest.raises(AccessControl, match="is not the last block"):
        rig.ask("get_additional_datanode", additional("/f", "alice", rig.write("/newer")))
