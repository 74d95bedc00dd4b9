"""Core. Finds out which voters of ZooKeeper or etcd are in their quorum.

The voters come from the service itself, because a site file may list only some of them, or
observers too.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from hdfsd.base.ids import Address
from hdfsd.tools.doctor.description import Reply

_SERVER = re.compile(r"^server\.(\d+)=(\[[^]]+\]|[^:]+):(.*)$", re.MULTILINE)
_WILDCARDS = ("0.0.0.0", "::", "0:0:0:0:0:0:0:0")


@dataclass(frozen=True, slots=True)
class Ensemble:
    name: str
    needed: int = 0
    """The number of servers that must serve."""
    hosts: Collection[str] = ()
    """The machines of all servers."""
    serving: Sequence[Collection[str]] = ()
    """The host names of each voter that is in the quorum."""
    troubles: Sequence[str] = ()
    """The errors of the other servers."""
    doubt: str = ""
    """Why the quorum is unknown, if it is."""


def zookeeper_ensemble(
    configs: Mapping[Address, Reply[str]],
    is_same: Callable[[str, str], bool],
    sessions: Mapping[Address, int] | None = None,
) -> Ensemble:
    """`configs` has the znode /zookeeper/config as read from each server, which only a member of
    the quorum can answer. `is_same` compares two host names. `sessions` has the id of the session
    with each server. It tells the servers of one host apart, also on ports that are not listed,
    such as those for TLS."""
    texts = {at: reply.value for at, reply in configs.items() if reply.value is not None}
    troubles = [f"{at}: {reply.detail}" for at, reply in configs.items() if at not in texts]
    if not texts:
        return Ensemble("ZooKeeper", doubt=f"no server answers ({'; '.join(troubles)})")
    if any("group." in text for text in texts.values()):
        return Ensemble("ZooKeeper", doubt="hierarchical quorums are not supported")
    hosts, voters = {at.host for at in configs}, set()
    serving: dict[str, Collection[str]] = {}
    for at, text in texts.items():
        # A server that runs alone lists no members.
        members = _SERVER.findall(text) or [("alone", at.host, "")]
        own = {}
        for number, bracketed, rest in members:
            host = at.host if bracketed.strip("[]") in _WILDCARDS else bracketed.strip("[]")
            hosts.add(host)
            if ":observer" not in rest:
                voters.add(number)
            if sessions and at in sessions and number != "alone":
                # The highest byte of a session's id is the number of the server that has made it.
                is_it = int(number) % 256 == (sessions[at] >> 56) % 256
            else:
                is_it = ";" not in rest or rest.endswith(f":{at.port}")
            if is_it and is_same(host, at.host):
                own[number] = host
        if not own or not voters >= own.keys():
            troubles.append(f"{at} is not the address of a voter")
        elif free := [number for number in own if number not in serving]:
            serving[free[0]] = (at.host, own[free[0]])
    return Ensemble("ZooKeeper", len(voters) // 2 + 1, hosts, list(serving.values()), troubles)


def etcd_ensemble(lists: Mapping[str, Reply[Mapping[str, Any]]]) -> Ensemble:
    """`lists` has the list of members from each URL that has answered a linearizable read."""
    troubles = [reply.detail for reply in lists.values() if reply.value is None]
    hosts, voters, serving = set(map(host_of, lists)), set(), {}
    for url, reply in lists.items():
        body = reply.value or {}
        for member in body.get("members", ()):
            names = [host_of(peer) for peer in member.get("peerURLs", ())]
            hosts.update(names)
            if not member.get("isLearner"):
                voters.add(member.get("ID"))
                if member.get("ID") == body.get("header", {}).get("member_id"):
                    serving[member.get("ID")] = (host_of(url), *names)
    if not voters:
        return Ensemble("etcd", doubt=f"no member answers ({'; '.join(troubles)})")
    return Ensemble("etcd", len(voters) // 2 + 1, hosts, list(serving.values()), troubles)


def host_of(url: str) -> str:
    return urlsplit(url).hostname or ""
