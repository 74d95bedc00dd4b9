"""A new rule for block tokens can't be missed by the extension (base.twins)."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.errors import InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.datanode.transfer.op_rights import check_request
from hdfsd.protocol.security.tokens import block_keys, block_tokens
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, NameNodeKeys, key_ids
from hdfsd.protocol.security.tokens.block_tokens import (
    IDENTIFIER_BYTES_MAX,
    KIND,
    AccessMode,
    BlockTokenIdentifier,
)
from hdfsd.protocol.security.tokens.encoding import to_proto
from hdfsd.protocol.wire.messages import data_transfer as pb
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.packets import Op, delimited
from tests.support.fakes.token_cluster import BLOCK_ID, POOL, TOKENS
from tests.support.restated_checks import cut, damaged, require_agreement
from tests.support.write_requests import new_block_request

pytestmark = [pytest.mark.sim, pytest.mark.usefixtures("extension")]

NOW_MS = 1_700_000_000_000
ISSUER = NameNodeKeys(TOKENS, key_ids(0, 1), Random(0).randbytes, now_ms=NOW_MS)
KEY = ISSUER.current
USUAL = BlockTokenIdentifier(
    NOW_MS + 1000, KEY.key_id, "alice", POOL, BLOCK_ID, (AccessMode.WRITE,), (hdfs.DISK,), ("a",)
)
UNUSUAL: dict[str, list[Any]] = {
    "expiry_ms": [NOW_MS, NOW_MS - 1, -1],
    "user": ["", "é", "u" * IDENTIFIER_BYTES_MAX],
    "block_id": [-1, -BLOCK_ID],
    "modes": [(), tuple(AccessMode), *((mode,) for mode in AccessMode)],
    "storage_types": [(), (hdfs.SSD,), (hdfs.SSD, hdfs.DISK)],
    "storage_ids": [(), ("b", "a"), ("a",) * 200],
}
EXEMPT = {
    # The extension checks only the tokens of writes, which name storages, and only if required.
    "check_access: if not self.required:",
    "if not (storage_types or storage_ids):",
    "assert right is not None",
    "if isinstance(request, data_transfer.OpWriteBlockProto):",
    "if isinstance(request, data_transfer.OpTransferBlockProto):",
    "if isinstance(request, data_transfer.OpReplaceBlockProto):",
    # `verify` has refused an expired token.
    "check_rights: if now_ms > content.expiry_ms:",
}


def signed(identifier: bytes, password: bytes | None = None, **fields: Any) -> pb.OpWriteBlockProto:
    token = Token(identifier, KEY.mac(identifier) if password is None else password, KIND)
    return new_block_request(to_proto(token), **{"storageId": "a", **fields})


def requests() -> Iterator[pb.OpWriteBlockProto]:
    usual = USUAL.encode()
    yield from map(signed, (usual, USUAL.encode(protobuf=True), *cut(usual), *damaged(usual)))
    yield signed(b"\x88" + b"\xff" * 8 + usual[7:])  # The expiry date exceeds 63 bits.
    for length in (b"\xff", b"\x8f\x05", b"\x8c\xff\0\0\0", b"\x84\xff\0\0\0"):
        yield signed(usual.replace(b"\x05WRITE", length + b"WRITE"))
    yield signed(usual.partition(b"\1\5WRITE")[0] + b"\2\5WRITE")  # The second mode is missing.
    for name, values in UNUSUAL.items():
        yield from (signed(replace(USUAL, **{name: value}).encode()) for value in values)
    for password in (*cut(KEY.mac(usual)), *damaged(KEY.mac(usual), [1])):
        yield signed(usual, password)
    yield signed(usual, storageId="")
    yield signed(usual, targetStorageIds=["a"])
    yield signed(usual, targetStorageTypes=[hdfs.DISK])
    (foreign := signed(usual)).header.baseHeader.block.poolId = "BP-other"
    yield foreign


def test_tokens_are_compared_on_every_branch() -> None:
    keys = DataNodeKeys(TOKENS)
    keys.merge("nn", POOL, ISSUER.exported(), now_ms=NOW_MS)

    def verdict(request: pb.OpWriteBlockProto) -> str:
        assert keys.checks is not None
        new = native.extension.NewBlock.parse(delimited(request))
        if native.AVAILABLE and new and new.is_allowed(keys.checks, NOW_MS):
            return "allowed"
        block_tokens._read_usual_rights.cache_clear()
        try:
            check_request(keys, Op.WRITE_BLOCK, request, now_ms=NOW_MS)
        except InvalidToken as error:
            return error.message
        return "allowed"

    require_agreement("tokens", verdict, requests(), EXEMPT)


@pytest.mark.planted
@pytest.mark.parametrize("user", ["alice", "a user without a case"])
def test_a_new_refusal_is_named_with_its_twin(monkeypatch: pytest.MonkeyPatch, user: str) -> None:
    lines, first = inspect.getsourcelines(block_keys.check_rights)
    refusal = f"    if content.user == {user!r}: raise InvalidToken('refused')"
    source, names = "".join(["\n" * first, *lines[1:], refusal]), dict(vars(block_keys))
    exec(compile(source, block_keys.__file__, "exec"), names)
    monkeypatch.setattr(block_keys.check_rights, "__code__", names["check_rights"].__code__)
    with pytest.raises(AssertionError, match=r"check_rights\b.* datanode::token_checks::allow"):
        test_tokens_are_compared_on_every_branch()
