"""The extension's encrypted tokens against those of MIT's library, with a real KDC."""

from __future__ import annotations

import asyncio
import random
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path
from unittest.mock import patch

import pytest
import uvloop

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.errors import SaslFailed
from hdfsd.base.ids import Address
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.gssapi import Context
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.rpc.outbox import Outbox
from hdfsd.protocol.rpc.sasl_frames import SaslFrames
from hdfsd.protocol.rpc.served_connection import ServedConnection
from hdfsd.protocol.security.mechanisms.gssapi import GssapiClient, GssapiServer, NativeLayer
from hdfsd.protocol.security.sasl import SaslMessage
from hdfsd.protocol.wire.framing import frame
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.support.real.kdc import login_as
from tests.support.restated_checks import require_agreement
from tests.unit.protocol.rpc.test_runs_sent_elsewhere import with_a_file

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("extension")]

AES256, AES128 = "aes256-cts-hmac-sha1-96", "aes128-cts-hmac-sha1-96"
SHA2 = "aes256-cts-hmac-sha384-192"


def agreed(realm: Realm, **settings: str) -> tuple[GssapiClient, GssapiServer]:
    """Returns both ends. The `context` of each is MIT's twin of its `layer`."""
    context, token = login_as(realm, "alice", **settings).initiate_now(f"nn/localhost@{NAME}")
    client = GssapiClient(context, [Protection.PRIVACY])
    server = GssapiServer(login_as(realm, "nn", **settings).accept(), [Protection.PRIVACY])
    while client.protection is None:
        token = client.step(server.step(token))
    server.step(token)
    return client, server


@pytest.mark.parametrize("key_type", [AES256, AES128, SHA2])
def test_both_read_the_tokens_of_the_other(realm: Realm, tmp_path: Path, key_type: str) -> None:
    conf, section = tmp_path / "krb5.conf", "[libdefaults]\n"
    preference = f"{section}permitted_enctypes = {key_type} {AES256}\n"
    conf.write_text(realm.krb5_conf.read_text().replace(section, preference))
    ends = agreed(realm, krb5_conf=str(conf))
    for sender, receiver in (ends, ends[::-1]):
        assert isinstance(sender.layer, NativeLayer) == (key_type != SHA2)
        for size in (*range(70), 4096, 100_001):
            data = random.Random(size).randbytes(size)
            assert receiver.context.unwrap(sender.layer.wrap(data)) == (data, True)
            assert receiver.layer.unwrap(sender.context.wrap(data, encrypt=True)) == data


def test_only_the_next_unaltered_encrypted_token_is_accepted(realm: Realm) -> None:
    client, server = agreed(realm)
    first, second = (client.layer.wrap(b"call") for _ in range(2))
    assert first[16:32] != second[16:32]
    flipped = [
        (int.from_bytes(first) ^ 1 << bit).to_bytes(len(first)) for bit in range(8 * len(first))
    ]
    cut = [first[:size] for size in range(len(first))]
    renumbered, reflected = first[:16] + second[16:], server.layer.wrap(b"call")
    signed = client.context.wrap(b"call" * 20, encrypt=False)
    for token in (*flipped, *cut, second, renumbered, reflected, signed):
        with pytest.raises(SaslFailed):
            server.layer.unwrap(token)
    assert server.layer.unwrap(first) == b"call"
    with pytest.raises(SaslFailed):
        server.layer.unwrap(first)


def test_a_token_may_be_rotated_as_windows_does(realm: Realm) -> None:
    client, server = agreed(realm)
    token = client.layer.wrap(b"call")
    rotated = token[:7] + bytes([28]) + token[8:16] + token[-28:] + token[16:-28]
    assert server.layer.unwrap(rotated) == server.context.unwrap(rotated)[0] == b"call"


def test_frames_may_arrive_in_any_pieces(realm: Realm) -> None:
    client, server = agreed(realm)
    sender, receiver = SaslFrames(1000, is_client=True), SaslFrames(1000, is_client=False)
    sender.layer, receiver.layer = client.layer, server.layer
    dice = random.Random(1)
    for _ in range(200):
        messages = [dice.randbytes(dice.randrange(300)) for _ in range(dice.randint(1, 3))]
        data, content = b"".join(map(sender.wrap, messages)), b""
        cut = dice.choice((0, dice.randrange(len(data))))
        for piece in (data[:cut], data[cut:]):
            receiver.feed(piece)
            content += receiver.unwrap()
        assert content == b"".join(messages)
        assert receiver.is_read_natively
    receiver.feed(sender.frame_of(SaslMessage(state=SaslMessage.WRAP, token=b"other")))
    with pytest.raises(SaslFailed, match="altered"):
        receiver.unwrap()


def test_frames_are_compared_on_every_branch(realm: Realm) -> None:
    """A new check of wrapped frames can't be missed by the extension (base.twins)."""

    def content(case: tuple[str, str]) -> list[object]:
        role, fault = case
        is_client = role == "client"
        peer, own = agreed(realm)[:: -1 if is_client else 1]
        sender = SaslFrames(100, is_client=not is_client)
        receiver = SaslFrames(100, is_client=is_client, accepts_unwrapped=role == "lenient server")
        receiver.layer = own.layer

        def wrap(data: bytes = b"call", *, encrypt: bool = True, state: str = "WRAP") -> bytes:
            token = peer.context.wrap(data, encrypt=encrypt)
            return sender.frame_of(SaslMessage(state=state, token=token))

        seen: list[object] = []
        try:
            for piece in (wrap(), *faults[fault](wrap)):  # Python reads the first frame.
                receiver.feed(piece)
                seen.append(receiver.unwrap())
        except SaslFailed:
            seen.append("refused")
        return seen

    plain = ClientConnection(b"")
    faults: dict[str, Callable[[Callable[..., bytes]], list[bytes]]] = {
        "none": lambda wrap: [wrap() + wrap()],
        "split": lambda wrap: [(whole := wrap())[:2], whole[2:9], whole[9:]],
        "altered": lambda wrap: [wrap()[:-12] + bytes(12)],
        "repeated": lambda wrap: [wrap()] * 2,
        "reordered": lambda wrap: [wrap(), wrap()][::-1],
        "only signed": lambda wrap: [wrap(encrypt=False)],
        "other state": lambda wrap: [wrap(state="RESPONSE")],
        "too long": lambda wrap: [wrap(bytes(2000))],
        "negative length": lambda wrap: [b"\x80" + wrap()[1:]],
        "cut": lambda wrap: [frame(wrap()[4:-1])],
        "unwrapped": lambda wrap: [plain.context("protocol", "alice", None), plain.ping()],
    }
    cases = [(role, fault) for role in ("client", "server") for fault in faults]
    # The extension gets only connections that have agreed on privacy.
    exempt = {
        "if error is not None and self.is_complete and cause_of(str(error)) is Cause.OUTDATED_KEY:",
        "if self._encrypts and not was_encrypted:",
        "unwrap: if self.layer is None:",
    }
    require_agreement("privacy", content, [*cases, ("lenient server", "unwrapped")], exempt)


def test_a_crowd_whose_clients_use_the_library_shares_runs(realm: Realm) -> None:
    node = with_a_file()
    nn, alice = (
        TcpNetwork(login_as(realm, name, rpc_protection=(Protection.PRIVACY,)))
        for name in ("nn", "alice")
    )
    native_privacy = Context.native_privacy

    def only_for_servers(context: Context, *tokens: bytes) -> object:
        return None if context.service else native_privacy(context, *tokens)

    async def lengths(clients: list[RpcClient], path: str) -> set[int]:
        request = client_namenode.GetFileInfoRequestProto(src=path)
        calls = (one.call("getFileInfo", request, deadline_ms=60_000) for one in clients)
        return {reply.fs.length for reply in await asyncio.gather(*calls)}

    async def play() -> None:
        async with AsyncExitStack() as stack:
            await node.server.start(nn, Address("127.0.0.1", 0))
            stack.push_async_callback(node.server.stop)
            clients = [
                RpcClient(
                    alice, node.server.address, CLIENT_PROTOCOL, dice=RealDice(), user="alice"
                )
                for _ in range(50)
            ]
            for client in clients:
                stack.push_async_callback(client.close)
            # Python answers for the root, and reads two calls that arrive together.
            for _ in range(3):
                assert await lengths(clients, "/") == {0}
                assert await lengths(clients * 2, "/f") == await lengths(clients, "/f") == {180}
            with patch.object(ServedConnection, "take_call"), patch.object(Outbox, "send"):
                assert await lengths(clients, "/f") == {180}

    with patch.object(Context, "native_privacy", only_for_servers):
        uvloop.run(play())
