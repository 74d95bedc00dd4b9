"""Snapshots in images: they load unchanged, and later operations give the same results."""

from __future__ import annotations

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.soak.seeds import soak_after
from tests.support.random_snapshots import Walk

HEADER = ImageHeader(7, TxId(55))


def saved(namespace: Namespace) -> bytes:
    return b"".join(save(namespace, HEADER))


def reloaded(image: bytes) -> Namespace:
    namespace = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    load(image, namespace, "image")
    return namespace


@pytest.mark.slow
@pytest.mark.parametrize("seed", soak_after(range(30), 10))
def test_snapshots_are_the_same_after_an_image(seed: int) -> None:
    walk = Walk(seed)
    with walk.operations_in_failures():
        for _ in range(3):
            for _ in range(60):
                walk.step()
            image = saved(walk.ns)
            walk.ns = reloaded(image)
            walk.check()
            assert saved(walk.ns) == image
        for _ in range(60):
            walk.step()
            walk.check()
