"""The rate of repairs follows the clients' latency, and the room follows the rate."""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.datanode.replicas.repair_pace import (
    RATE_MIN,
    WINDOW_S,
    RepairPace,
    is_worth_asking,
    repair_room,
)
from hdfsd.protocol.wire.repair_room import RepairRoom

MIB = 1 << 20
DISK_RATE = 500 * MIB


class Node:
    """A DataNode whose repairs take all that the pace and the disk allow."""

    def __init__(self) -> None:
        self.pace = RepairPace(0)
        self._now_s = 0.0
        self._bytes = self._count = self._nanos = 0

    def run(
        self, seconds: float, slowdown: Callable[[float], float] | None, *, repairs: bool = True
    ) -> list[float]:
        """Returns the rate of each window. `slowdown` is that of the clients at a rate."""
        rates: list[float] = []
        for _ in range(int(seconds / WINDOW_S)):
            rates.append(min(self.pace.rate or DISK_RATE, DISK_RATE) if repairs else 0)
            self._now_s += WINDOW_S
            self._bytes += int(rates[-1] * WINDOW_S)
            if slowdown is not None:
                self._count += 50
                self._nanos += int(50 * 1e5 * slowdown(rates[-1]))
            assert self.pace.is_due(self._now_s)
            self.pace.observe(self._now_s, self._bytes, {"reads": (self._count, self._nanos)})
        return rates


def unharmed(rate: float) -> float:
    return 1


def doubled_at_200_mib(rate: float) -> float:
    return 1 + rate / (200 * MIB)


def with_usual_latency() -> Node:
    node = Node()
    node.run(10, unharmed, repairs=False)
    return node


def test_there_is_no_limit_without_clients_or_after_they_have_gone() -> None:
    assert set(Node().run(10, None)) == {DISK_RATE}
    node = with_usual_latency()
    node.run(10, doubled_at_200_mib)
    assert node.run(10, None)[-1] == DISK_RATE


def test_repairs_start_slowly_and_reach_the_disks_speed_if_clients_do_not_suffer() -> None:
    rates = with_usual_latency().run(10, unharmed)
    assert (rates[0], rates[-1]) == (RATE_MIN, DISK_RATE)


def test_the_rate_stays_near_the_one_that_clients_can_bear() -> None:
    rates = with_usual_latency().run(120, doubled_at_200_mib)[20:]
    assert 40 * MIB < min(rates) < max(rates) < 140 * MIB


def test_a_single_stall_does_not_lower_the_rate() -> None:
    node = with_usual_latency()
    node.run(10, unharmed)
    node.run(WINDOW_S, lambda rate: 100)
    assert set(node.run(2, unharmed)) == {DISK_RATE}


def test_clients_that_come_during_repairs_are_protected_too() -> None:
    node = Node()
    node.run(10, None)
    assert max(node.run(60, doubled_at_200_mib)[1:]) < 160 * MIB


def test_clients_that_are_slow_for_other_reasons_neither_stop_repairs_nor_hold_them_down() -> None:
    rates = with_usual_latency().run(60, lambda rate: 10)
    assert (min(rates), rates[-1]) == (RATE_MIN, DISK_RATE)


def test_room_is_short_in_orders_and_bytes_and_has_a_stream_for_each_fast_volume() -> None:
    assert repair_room(0, 0, 0, 1) == RepairRoom(16, 32 * MIB, 2)
    assert repair_room(3, 384 * MIB, 0, 12) == RepairRoom(13, 0, 9)
    assert repair_room(1, MIB, 8 * MIB, 12) == RepairRoom(7, 3 * MIB, 1)
    assert repair_room(40, 0, 256 * MIB, 12) == RepairRoom(0, 32 * MIB, 0)


def test_an_early_heartbeat_waits_until_half_of_the_orders_or_one_large_one_has_ended() -> None:
    def asks(running: int, each_bytes: int) -> bool:
        return is_worth_asking(repair_room(running, running * each_bytes, 0, 1), running)

    assert [asks(running, 1) for running in (0, 8, 9)] == [True, True, False]
    assert [asks(running, 128 * MIB) for running in (1, 2)] == [True, False]
