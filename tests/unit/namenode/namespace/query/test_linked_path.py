"""linked_path: paths that share their beginning."""

from __future__ import annotations

from hdfsd.namenode.namespace.query.linked_path import LinkedPath


def test_names_and_depth() -> None:
    directory = LinkedPath(LinkedPath(), b"d")
    first, second = LinkedPath(directory, b"a"), LinkedPath(directory, b"b")
    assert (first.names(), second.names(), second.depth) == ((b"d", b"a"), (b"d", b"b"), 2)
    assert LinkedPath().names() == ()


def test_a_path_may_be_deeper_than_the_stack() -> None:
    path = LinkedPath()
    for _ in range(200_000):
        path = LinkedPath(path, b"a")
    assert len(path.names()) == 200_000
