"""protected: fs.protected.directories, which restricts superusers as well."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.namenode.namespace import mutate

PROTECTED = ("/apps/db", "/data", "/empty")
REMOVALS: list[Callable[..., Any]] = [
    lambda ns, request, path: mutate.delete(ns, request, path, True),
    lambda ns, request, path: mutate.rename_old(ns, request, path, "/away"),
    lambda ns, request, path: mutate.rename(ns, request, path, "/away", overwrite=False),
    lambda ns, request, path: mutate.rename(
        ns, request, path, "/away", overwrite=False, to_trash=True
    ),
]


@pytest.fixture
def guarded(new_world: Callable[..., Any]) -> Callable[..., Any]:
    def make(*, subdirectories: bool = False) -> Any:
        world = new_world(
            Limits(
                block_size_min=1,
                protected_directories=PROTECTED,
                protected_subdirectories=subdirectories,
            )
        )
        world.write("/apps/db/rows/1", 10)
        world.write("/data/a/1", 10)
        world.write("/datastore/1", 10)
        world.mkdir("/empty")
        return world

    return make


@pytest.mark.parametrize("remove", REMOVALS)
@pytest.mark.parametrize(
    ("path", "what"),
    [
        ("/data", "protected directory /data"),
        ("/apps", "protected subdirectory /apps/db"),
        ("/apps/db", "protected directory /apps/db"),
    ],
)
def test_what_is_in_use_stays(
    guarded: Callable[..., Any], remove: Callable[..., Any], path: str, what: str
) -> None:
    assert guarded().refusal(remove, path) == (
        "AccessControlException",
        f"Cannot delete/rename non-empty {what}",
    )


@pytest.mark.parametrize("remove", REMOVALS)
@pytest.mark.parametrize("path", ["/empty", "/datastore", "/data/a", "/data/a/1", "/apps/db/rows"])
def test_all_else_may_go(
    guarded: Callable[..., Any], remove: Callable[..., Any], path: str
) -> None:
    world = guarded()
    world.do(remove, path)
    assert world.ns.directory_row(path) < 0


@pytest.mark.parametrize("remove", REMOVALS)
def test_subdirectories_when_they_are_protected_too(
    guarded: Callable[..., Any], remove: Callable[..., Any]
) -> None:
    world = guarded(subdirectories=True)
    world.write("/data/a/b/1", 10)
    assert world.refusal(remove, "/data/a/b") == (
        "AccessControlException",
        "Cannot delete/rename subdirectory under protected subdirectory /data",
    )
    world.do(remove, "/data/a/1")  # Files are not protected.
    assert world.ns.directory_row("/data/a/b") >= 0
