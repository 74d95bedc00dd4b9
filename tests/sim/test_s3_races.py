"""Requests of S3 race for one key, while their calls stall and the active NameNode dies (P31)."""

from __future__ import annotations

import asyncio
import hashlib
import itertools
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pytest

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.encrypted_files import create_request
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.new_file import NewFile
from hdfsd.daemons.web.s3 import multipart, staging, writes
from hdfsd.daemons.web.s3.asked import Asked
from hdfsd.daemons.web.s3.checksums import Digests
from hdfsd.daemons.web.s3.errors import s3_error
from hdfsd.daemons.web.s3.listing import Etags
from hdfsd.daemons.web.s3.tree import Tree, name_of
from hdfsd.protocol.wire.messages import Message
from simulator.cluster import USER
from simulator.seed_result import SeedResult
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant
from tests.sim.scripted_cluster import DATA, Stage, play
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim

PATH = "/bucket/key"
STALL_CHANCE, STALL_MS_MAX = 0.25, 300


class Gateway:
    """Runs the gateway's operations, and stands in for its `UserFiles` with simulated threads."""

    def __init__(self, stage: Stage) -> None:
        self._stage, self._client = stage, stage.client
        self._settings = ClientSettings.from_configuration(stage.cluster.conf)
        self.tree = Tree(USER, self, self._settings)

    async def call(self, method: str, request: Message) -> Any:
        if self._client.dice.chance(STALL_CHANCE):
            await asyncio.sleep(self._client.dice.below(STALL_MS_MAX) / 1000)
        return await self._client._proxy.call(method, request)

    async def create(self, path: str, new: NewFile) -> SimpleNamespace:
        request = create_request(path, new, self._client.name, self._settings)
        file = WritableFile.of(path, (await self.call("create", request)).fs)
        writer = FileWriter(self._client.namenode, self._stage.datanodes, file)

        async def complete() -> None:
            await self._client.threads.start(writer.complete)

        async def receive(pieces: AsyncIterator[bytes]) -> None:
            async for piece in pieces:
                await self._client.threads.start(partial(writer.write, piece))
            await complete()

        return SimpleNamespace(complete=complete, receive=receive)

    async def copy_access(self, old: str, new: str) -> None:
        """Does nothing, because all files have the same access."""

    def asked(self, body: bytes, headers: dict[str, str], **query: str) -> Asked:
        async def pieces(digests: Digests) -> AsyncIterator[bytes]:
            digests.update(body)
            yield body

        payload = SimpleNamespace(algorithm=None, pieces=pieces)
        notes = staging.Staging(self.tree, "")
        place = ("", "bucket", "key", query, headers, "region")
        return Asked(self.tree, *place, 0, payload, notes, Etags(), body)

    async def content(self) -> bytes:
        stage = self._stage
        return await self._client.threads.start(lambda: stage.read(stage.located(PATH)))

    async def kill_the_active(self) -> None:
        await asyncio.sleep(self._client.dice.below(3 * STALL_MS_MAX) / 1000)
        for name in self._stage.cluster.actives():
            self._stage.cluster.nodes[f"{name}/namenode"].process.kill()


async def code_of(request: Awaitable[object]) -> str:
    try:
        await request
    except HdfsdError as error:
        return s3_error(error).code
    return "OK"


def etag_of(data: bytes) -> str:
    return hashlib.md5(data).hexdigest()


async def complete_at_once(gateway: Gateway) -> None:
    await multipart.create_multipart_upload(gateway.asked(b"", {}))
    [upload] = [name_of(row) async for row in gateway.tree.children(f"/.s3/uploads/{USER}/bucket")]
    await multipart.upload_part(gateway.asked(DATA, {}, uploadId=upload, partNumber="1"))
    part = f"<Part><PartNumber>1</PartNumber><ETag>{etag_of(DATA)}</ETag></Part>"
    body = f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()

    def attempt() -> Awaitable[str]:
        asked = gateway.asked(body, {}, uploadId=upload)
        return code_of(multipart.complete_multipart_upload(asked))

    *codes, _ = await asyncio.gather(*(attempt() for _ in range(4)), gateway.kill_the_active())
    assert "OK" in codes, f"no attempt has succeeded: {codes}"
    assert await gateway.content() == DATA, "the object is not whole"
    assert set(codes) <= {"OK", "ServiceUnavailable"}, f"clients would give up after {codes}"


async def replace_at_once(gateway: Gateway) -> None:
    def put(data: bytes, condition: dict[str, str]) -> Awaitable[str]:
        return code_of(writes.put_object(gateway.asked(data, condition)))

    condition = {"if-none-match": "*"}
    for number in range(2):
        versions = [f"{number} of {writer}".encode() for writer in range(3)]
        failover = [gateway.kill_the_active()] if number else []
        codes = (await asyncio.gather(*(put(one, condition) for one in versions), *failover))[:3]
        assert sorted(codes) == ["OK", *["PreconditionFailed"] * 2], f"not one winner: {codes}"
        winner = versions[codes.index("OK")]
        assert await gateway.content() == winner
        condition = {"if-match": etag_of(winner)}
    assert [name_of(row) async for row in gateway.tree.children("/bucket")] == ["key"]


Story = Callable[[Gateway], Awaitable[None]]


def run_seed(seed: int, story: Story) -> SeedResult:
    def work(stage: Stage) -> None:
        gateway = Gateway(stage)
        stage.client.threads.call(gateway.tree.make_directory("/bucket", parents=False))
        stage.client.threads.call(story(gateway))

    numbers, failure = itertools.count(), ""
    with patch.object(secrets, "token_hex", lambda size: f"{next(numbers):0{2 * size}x}"):
        try:
            play(f"s3 {seed}", {}, work)
        except AssertionError as error:
            failure = str(error)
    return SeedResult(seed, "", story.__name__, failure, {}, 0, ())


@pytest.mark.parametrize("seed", soak_after(range(100), 3))
@pytest.mark.parametrize("story", [complete_at_once, replace_at_once])
def test_a_seed_passes(story: Story, seed: int) -> None:
    assert not run_seed(seed, story).failure


def join_under_one_name(patch: pytest.MonkeyPatch) -> None:
    """Gives the joined file of every attempt the same name."""
    real = multipart._unused_path

    def path_of(upload: staging.Upload, stem: str) -> str:
        return real(upload, stem) if stem == "new." else f"{upload.path}/{stem}"

    patch.setattr(multipart, "_unused_path", path_of)


def replace_by_name(patch: pytest.MonkeyPatch) -> None:
    """Renames a new version over whichever file has the key, and not over the compared one."""
    rename = Tree.rename
    patch.setattr(Tree, "rename", lambda tree, source, _, **how: rename(tree, source, PATH, **how))


@pytest.mark.parametrize(
    ("plant", "story", "found"),
    [
        (join_under_one_name, complete_at_once, "not whole"),
        (replace_by_name, replace_at_once, "not one winner"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: Plant, story: Story, found: str) -> None:
    find_bug(plant, partial(run_seed, story=story), range(100), found)
