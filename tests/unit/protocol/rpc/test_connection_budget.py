"""The descriptors of accepted connections; tests/system/clients/test_descriptors.py has real
daemons."""

from __future__ import annotations

from functools import partial

import pytest

from hdfsd.protocol.rpc.connection_budget import ConnectionBudget


class Daemon:
    def __init__(self, size: int | None) -> None:
        self.budget = ConnectionBudget()
        self.budget.size = size
        self.closed: list[str] = []

    def accept(self, name: str, idle_ms: int | None, descriptors: int = 1) -> bool:
        close = partial(self.closed.append, name)
        return self.budget.admit(name, lambda: idle_ms, close, descriptors)


@pytest.mark.parametrize(("descriptors", "size"), [(128, 32), (256, 128), (512, 384), (4096, 3072)])
def test_some_descriptors_are_kept_for_files(descriptors: int, size: int) -> None:
    budget = ConnectionBudget()
    budget.set_descriptors(descriptors)
    assert budget.size == size


def test_the_connections_that_are_idle_longest_make_room() -> None:
    daemon = Daemon(4)
    for name, idle_ms in ("busy", None), ("recent", 1), ("oldest", 9), ("old", 5):
        assert daemon.accept(name, idle_ms)
    assert daemon.closed == []
    assert daemon.accept("new", 0, descriptors=2)
    assert daemon.closed == ["oldest", "old"]
    daemon.budget.release("oldest")
    daemon.budget.release("recent")
    assert daemon.accept("next", 0)
    assert daemon.closed == ["oldest", "old"]


def test_busy_connections_are_never_closed() -> None:
    daemon = Daemon(1)
    assert daemon.accept("busy", None)
    assert not daemon.accept("new", 0)
    assert daemon.closed == []


def test_commands_have_no_budget() -> None:
    daemon = Daemon(None)
    assert all(daemon.accept(str(number), 0) for number in range(10))
    assert daemon.closed == []
