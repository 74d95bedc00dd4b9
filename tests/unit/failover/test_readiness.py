"""When a NameNode joins the election although it is not ready: the whole table."""

from __future__ import annotations

import pytest

from hdfsd.failover.policy import ServiceState
from hdfsd.failover.readiness import OTHERS_FIRST_MS, PeerStatus, decide

ACTIVE, STANDBY = ServiceState.ACTIVE, ServiceState.STANDBY
GONE = PeerStatus("nn9", None, False)
LATE = PeerStatus("nn8", STANDBY, False)
ABLE = PeerStatus("nn7", STANDBY, True)
LEADER = PeerStatus("nn6", ACTIVE, True)
OBSERVER = PeerStatus("nn5", ServiceState.OBSERVER, False)


@pytest.mark.parametrize(
    ("obstacle", "others", "waited_ms", "joins", "reason"),
    [
        ("", [LEADER], 0, True, "it is ready"),
        (
            "replays",
            [],
            0,
            True,
            "no other NameNode could be active, though it is not ready: replays",
        ),
        ("replays", [GONE, LATE, OBSERVER], 0, True, "no other NameNode could be active"),
        ("replays", [GONE, LEADER], 0, False, "not ready, and nn6 is active: replays"),
        ("replays", [PeerStatus("nn6", ACTIVE, False)], 0, True, "no other NameNode could"),
        ("replays", [LEADER], 1 << 40, False, "nn6 is active"),
        ("replays", [LATE, ABLE], 0, False, "not ready, and nn7 could be active: replays"),
        ("replays", [ABLE], OTHERS_FIRST_MS - 1, False, "nn7 could be active"),
        ("replays", [ABLE], OTHERS_FIRST_MS, True, "nn7 does not become active, though"),
    ],
)
def test_table(
    obstacle: str, others: list[PeerStatus], waited_ms: int, joins: bool, reason: str
) -> None:
    decision = decide(obstacle, others, waited_ms)
    assert decision.joins is joins
    assert reason in decision.reason


def test_a_namenode_names_the_first_able_peer_and_does_not_wait_again() -> None:
    others = [ABLE, PeerStatus("nn2", STANDBY, True)]
    early, late = (decide("replays", others, OTHERS_FIRST_MS + ms) for ms in (-1, 1))
    assert (early.joins, late.joins) == (False, True)
    assert all("nn7" in one.reason for one in (early, late))
