"""A new name is refused when an image would have no number for it."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base import native
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.state import stored_names
from tests.support.extreme_calls import OldNameNode, image_of
from tests.support.fakes.small_namenode import new_state


@pytest.mark.parametrize(
    ("method", "field"),
    [
        ("setOwner", ("username",)),
        ("setOwner", ("groupname",)),
        ("setXAttr", ("xAttr", "name")),
        ("modifyAclEntries", ("aclSpec", "name")),
    ],
)
def test_a_full_table(monkeypatch: pytest.MonkeyPatch, method: str, field: tuple[str, ...]) -> None:
    async def story() -> None:
        async with node:
            await node.must("setPermission", src="/", permission={"perm": 0o777})
            faults = []
            for name in "abcda":
                await node.prepare()
                faults.append((await node.attempt(method, (field, name))).fault)
            assert "serial number map is full" in str(faults[3])
            assert faults[0] is faults[1] is faults[4] is None
            node.link = await node.connect("newcomer")
            is_refused = (await node.attempt("mkdirs", src="/new")).fault is not None
            assert is_refused == (field[0] in ("username", "aclSpec"))

    monkeypatch.setattr(stored_names, "NAMES_MAX", 3)
    node = OldNameNode(extension=native.AVAILABLE)
    asyncio.run(story())
    restarted = new_state(node.settings).namespace
    load(image_of(node.state), restarted, "image")
    assert restarted.stored_names.is_any_full
