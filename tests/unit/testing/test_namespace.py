"""The test for a healthy cluster, against scripted answers of the daemons."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from hdfsd.testing.namespace import obstacle_to_health


def control_with(states: dict[str, str]) -> Any:
    """Returns a cluster of two NameNodes that run when they are first looked at."""
    namenodes = [SimpleNamespace(id=name, nameservice="ns") for name in ("nn1", "nn2")]
    plan = SimpleNamespace(
        daemons=namenodes,
        options=SimpleNamespace(nameservice_ids=("ns",)),
        find=lambda name: namenodes[0],
        of_role=lambda role: namenodes if role == "namenode" else [],
    )
    reply = SimpleNamespace(result=False, readyToBecomeActive=True, di=[])
    return SimpleNamespace(
        plan=plan, is_awake=lambda name: True, ha_states=lambda: states, answers=lambda *_: reply
    )


def test_a_namenode_that_ends_during_the_check_is_an_obstacle() -> None:
    assert obstacle_to_health(control_with({"nn1": "active", "nn2": "standby"})) == ""
    assert obstacle_to_health(control_with({"nn1": "active"})) == "nn2 has just ended"
