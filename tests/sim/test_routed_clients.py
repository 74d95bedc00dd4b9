"""The cluster's seeds with clients whose at-most-once calls come through a new router each time."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from itertools import count
from typing import Any

import pytest

from hdfsd.namenode.calls.routed_calls import RoutedCalls
from hdfsd.protocol.rpc.caller import Origin
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method, RetryClass
from simulator.cluster import USER
from simulator.worlds import cluster_seeds
from simulator.worlds.cluster_seeds import draw, run_seed
from tests.sim.bug_search import FindBug
from tests.soak.seeds import fresh_seeds
from tests.support.routed_frames import routed

pytestmark = pytest.mark.sim


@pytest.fixture(autouse=True)
def _through_routers(monkeypatch: pytest.MonkeyPatch) -> None:
    routers, direct = count(), ClientConnection.request

    def request(self: ClientConnection, method: Method, payload: bytes, **header: Any) -> bytes:
        if method.protocol != CLIENT_PROTOCOL or method.retry is not RetryClass.AT_MOST_ONCE:
            return direct(self, method, payload, **header)
        call_id, message = header["call_id"], method.request.FromString(payload)
        context = f"clientId:{self._client_id.hex()},clientCallId:{call_id}"
        return routed(method.name, message, next(routers).to_bytes(16), call_id, context)

    def draw_with_routers(dice: Any) -> Any:
        mix = draw(dice)
        return replace(mix, options={**mix.options, "dfs.namenode.ip-proxy-users": USER})

    monkeypatch.setattr(ClientConnection, "request", request)
    monkeypatch.setattr(cluster_seeds, "draw", draw_with_routers)


@pytest.mark.parametrize(
    "seeds", [range(10), pytest.param(fresh_seeds(30), marks=pytest.mark.soak)]
)
def test_no_call_runs_twice(seeds: range) -> None:
    for seed in seeds:
        result = run_seed(seed, waits=False)
        assert not result.failure, f"seed {seed}: {result.failure}"


def keep_the_routers_ids(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(
        RoutedCalls,
        "origin_of",
        lambda self, router, request: Origin(router, request.client_id, request.call_id),
    )


def test_a_namenode_that_keeps_the_routers_ids_is_found(find_bug: FindBug) -> None:
    find_bug(keep_the_routers_ids, partial(run_seed, waits=False), range(300), "P4 at")
