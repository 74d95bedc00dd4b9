"""The NameNode daemon: command-line options, served addresses, and data after a restart."""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, QuorumLost, StorageError
from hdfsd.daemons.namenode import daemon as namenode
from hdfsd.daemons.namenode.daemon import name_node, serve
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.namenode.server import NameNodeServer
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.fakes.small_namenode import HA_KEYS, KEYS, settings

c = client_namenode


def keys(root: Path) -> dict[str, str]:
    return {
        **KEYS,
        "fs.defaultFS": "hdfs://127.0.0.1:0",
        "dfs.namenode.name.dir": str(root / "name"),
        "dfs.namenode.http-address": "127.0.0.1:0",
        "hadoop.user.group.static.mapping.overrides": "hadoop=staff;",
    }


def run(root: Path, *words: str) -> int:
    options = [word for key, value in keys(root).items() for word in ("-D", f"{key}={value}")]
    return namenode.main([*options, *words])


def of(root: Path) -> NameNodeSettings:
    return settings(**keys(root))


def life(root: Path, story: Callable[[NameNodeServer, RpcClient], Awaitable[None]]) -> None:
    """Starts a NameNode, runs the story with a client over TCP, and shuts the NameNode down."""

    async def play() -> None:
        world = RealPorts()
        daemon = name_node(of(root), world, "hadoop")
        await daemon.startup()
        address = daemon._servers[0].address
        client = RpcClient(world.network, address, CLIENT_PROTOCOL, user="hadoop", dice=world.dice)
        try:
            await story(daemon, client)
        finally:
            await client.close()
            await daemon.shutdown()

    asyncio.run(play())


async def mkdirs(client: RpcClient, path: str) -> None:
    request = c.MkdirsRequestProto(
        src=path, masked=acl.FsPermissionProto(perm=0o755), createParent=True
    )
    answer = await client.call("mkdirs", request, deadline_ms=20_000)
    assert answer.result


async def exists(client: RpcClient, path: str) -> bool:
    request = c.GetFileInfoRequestProto(src=path)
    answer = await client.call("getFileInfo", request, deadline_ms=20_000)
    return bool(answer.HasField("fs"))


def test_files_are_checked_over_http(tmp_path: Path) -> None:
    async def story(daemon: NameNodeServer, client: RpcClient) -> None:
        await mkdirs(client, "/d")
        assert daemon._http is not None
        http, url = RealHttpClient(), f"http://{daemon._http.address}/fsck?ugi=hadoop&path=/d"
        reply = await http.request("GET", url, connect_ms=20_000, read_ms=20_000)
        text = b"".join([chunk async for chunk in reply.chunks()]).decode()
        await reply.close()
        await http.close()
        assert text.startswith(
            "FSCK started by hadoop (auth:SIMPLE) from /127.0.0.1 for path /d at"
        )
        assert text.endswith("\n\nThe filesystem under path '/d' is HEALTHY")

    assert run(tmp_path, "-format", "-force", "-nonInteractive") == 0
    life(tmp_path, story)


def test_words_that_are_no_command(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="namenode takes no argument '-quickly'"):
        run(tmp_path, "-quickly")
    with pytest.raises(ConfigError, match="unknown option"):
        run(tmp_path, "-format", "-quickly")


def test_commands_in_any_case(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="-bootstrapStandby needs an HA nameservice"):
        run(tmp_path, "-bootstrapstandby")


def test_start_options(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    started: list[NameNodeSettings] = []

    async def keep(chosen: NameNodeSettings, *more: object, **options: object) -> None:
        started.append(chosen)

    monkeypatch.setattr(namenode, "serve", keep)
    monkeypatch.setattr(namenode, "run_daemon", lambda life, name: asyncio.run(life()) or 0)
    for words in ((), ("-regular",), ("-REGULAR",)):
        assert run(tmp_path, *words) == 0
        assert not started.pop().observer
    with pytest.raises(ConfigError, match="no active NameNode to follow"):
        run(tmp_path, "-observer")
    with pytest.raises(ConfigError, match="takes nothing more, not '-force'"):
        run(tmp_path, "-observer", "-force")
    assert not started
    with_ha = settings(ha=True)
    assert not with_ha.observer
    assert namenode.as_started(with_ha, "-observer").observer


def test_proxy_users_are_read_from_options_behind_the_start_option(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    found: list[Impersonation] = []

    async def keep(
        chosen: NameNodeSettings,
        world: RealPorts,
        user: str,
        rules: Impersonation,
        *more: object,
        **options: object,
    ) -> None:
        found.append(rules)

    monkeypatch.setattr(namenode, "serve", keep)
    monkeypatch.setattr(namenode, "run_daemon", lambda life, name: asyncio.run(life()) or 0)
    rules = [f"hadoop.proxyuser.gateway.{part}=*" for part in ("users", "hosts")]
    run(tmp_path, "-regular", *(word for rule in rules for word in ("-D", rule)))
    assert found[0].authorize(Caller("alice", "gateway", "127.0.0.1")) is None


def test_one_of_two_namenodes_without_shared_edits_does_not_start(tmp_path: Path) -> None:
    """Without shared edits, each of the two would become active by itself (P2)."""
    edits = "dfs.namenode.shared.edits.dir"
    pair = {**HA_KEYS, "dfs.namenode.name.dir": str(tmp_path), edits: ""}
    options = [word for key, value in pair.items() for word in ("-D", f"{key}={value}")]
    for start in ([], ["-regular"], ["-observer"]):
        with pytest.raises(ConfigError, match=f"^{edits} is not set for nn1"):
            namenode.main([*options, *start])

    async def play() -> None:
        daemon = name_node(settings(ha=True, **{edits: ""}), RealPorts(), "hadoop")
        with pytest.raises(ConfigError, match=f"^{edits} is not set for nn1"):
            await daemon.startup()
        await daemon.shutdown()

    asyncio.run(play())


def test_the_lines_of_container_images(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert [namenode.main(["-genclusterid"]), namenode.main(["-genClusterId"])] == [0, 0]
    first, second = capsys.readouterr().out.splitlines()
    assert first != second
    assert uuid.UUID(first.removeprefix("CID-")).version == 4
    assert run(tmp_path, "-format", "demo", "-clusterid", first, "") == 0
    assert f"clusterID={first}\n" in (tmp_path / "name/current/VERSION").read_text()
    assert "Ignoring 'demo'" in capsys.readouterr().err
    assert run(tmp_path, "-format", "force", "-nonInteractive") == 1


def test_format_then_a_life_then_another(tmp_path: Path) -> None:
    assert run(tmp_path, "-format", "-nonInteractive") == 0
    assert run(tmp_path, "-format", "-nonInteractive") == 1

    async def first(daemon: NameNodeServer, client: RpcClient) -> None:
        await mkdirs(client, "/kept")
        await client.call("saveNamespace", c.SaveNamespaceRequestProto(), deadline_ms=20_000)
        await mkdirs(client, "/kept/too")

    async def second(daemon: NameNodeServer, client: RpcClient) -> None:
        assert await exists(client, "/kept/too")
        assert not await exists(client, "/other")
        assert daemon.state is not None
        assert daemon.state.is_active

    life(tmp_path, first)
    life(tmp_path, second)


def test_http_is_served_beside(tmp_path: Path) -> None:
    run(tmp_path, "-format", "-nonInteractive")

    async def story(daemon: NameNodeServer, client: RpcClient) -> None:
        assert daemon._http is not None
        http = RealPorts().http_client
        url = f"http://{daemon._http.address}/isActive"
        reply = await http.request("GET", url, connect_ms=20_000, read_ms=20_000)
        assert reply.status == 200
        await reply.close()
        await http.close()

    life(tmp_path, story)


def test_an_unformatted_directory_does_not_start_and_is_let_go(tmp_path: Path) -> None:
    with pytest.raises(StorageError, match="NameNode is not formatted"):
        asyncio.run(serve(of(tmp_path), RealPorts(), "hadoop"))
    assert not (tmp_path / "name/in_use.lock").exists()
    assert run(tmp_path, "-format", "-nonInteractive") == 0


def test_serve_ends_when_it_is_cancelled(tmp_path: Path) -> None:
    run(tmp_path, "-format", "-nonInteractive")

    async def story() -> None:
        serving = asyncio.ensure_future(serve(of(tmp_path), RealPorts(), "hadoop"))
        opened = tmp_path / "name/current/edits_inprogress_0000000000000000001"
        async with asyncio.timeout(20):
            while not opened.exists():  # noqa: ASYNC110 - the last thing before it serves
                await asyncio.sleep(0.01)
        serving.cancel()
        with pytest.raises(asyncio.CancelledError):
            await serving
        assert not (tmp_path / "name/in_use.lock").exists()

    asyncio.run(story())


def test_what_ends_it_is_told_as_one_error(tmp_path: Path) -> None:
    run(tmp_path, "-format", "-nonInteractive")
    lost = QuorumLost("sendEdits", {"jn1": "gone"})

    async def story(daemon: NameNodeServer, client: RpcClient) -> None:
        daemon.lifecycle._tasks.fail(lost)
        with pytest.raises(QuorumLost) as caught:
            await daemon.run()
        assert caught.value is lost

    life(tmp_path, story)
