"""The extension declines everything while a setting that it does not know is changed."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, fields, is_dataclass
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.settings.namespace import LeaseSettings, Limits
from hdfsd.journal.editlog import ops
from hdfsd.namenode.state.native_settings import may_use_extension
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.twin_seeds import replay_into

pytestmark = pytest.mark.usefixtures("extension")


@dataclass(frozen=True)
class NewLimits(Limits):
    refuses_final_blank: bool = False


def test_each_known_setting_exists() -> None:
    for name in native.extension.KNOWN_SETTINGS:
        group, _, field = name.rpartition(".")
        settings: Any = getattr(Limits(), group) if group else Limits()
        assert is_dataclass(settings)
        assert field in {one.name for one in fields(settings)}


def test_only_the_change_of_an_unknown_setting_counts() -> None:
    assert may_use_extension(NewLimits(list_limit=3, lease=LeaseSettings(hard_limit_ms=5)))
    assert not may_use_extension(NewLimits(refuses_final_blank=True))


@pytest.mark.parametrize("is_changed", [False, True])
def test_calls_and_edits_are_left_to_python(is_changed: bool) -> None:
    active, standby = (ServedNameNode(extension=True, active=one) for one in (True, False))
    for node in (active, standby):
        node.state.namespace.limits = NewLimits(refuses_final_blank=is_changed)
    mkdirs = c.MkdirsRequestProto(src="/a ", masked={"perm": 0o755}, createParent=True)
    calls = {"mkdirs": mkdirs, "getFileInfo": c.GetFileInfoRequestProto(src="/a ")}

    async def play() -> None:
        for number, (method, request) in enumerate(calls.items()):
            frame = frame_of(method, request.SerializeToString(), number)
            await active.exchange(await active.connect(), [frame])
        await active.server.stop()

    asyncio.run(play())
    assert active.answered_natively.total() == (0 if is_changed else 2)
    in_python = replay_into(standby, b"".join(active.log.frames), extension=True)
    assert in_python[ops.MkdirOp] == is_changed
