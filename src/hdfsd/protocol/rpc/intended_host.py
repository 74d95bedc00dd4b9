"""Core. Keeps a daemon from obeying a request that was meant for the former owner of its address.

While the name service fails, callers use the last good address of a name. A request about the HA
state then names the host that it is meant for, in a field that Hadoop ignores. A request can also
name the caller's namespace, because a site file may list a machine that has joined another cluster.
"""

from __future__ import annotations

from collections.abc import Collection

from hdfsd.base.errors import IOFault, OtherCluster, RemoteFault, WrongHost
from hdfsd.base.ip_literals import is_ip
from hdfsd.protocol.wire.attachments import NAMESPACE, details_in, with_details
from hdfsd.protocol.wire.messages import Message

_DETAIL = "intended_host"
_REFUSAL = "the request was meant for another host"
_OTHER_CLUSTER = "the request was meant for another cluster"


def meant_for(request: Message, host: str, namespace: str = "") -> Message:
    """Names the host and the namespace in a request. An empty one is not checked."""
    return with_details(
        request, {_DETAIL: host, NAMESPACE: namespace} if host or namespace else None
    )


def require_intended(request: Message, own_hosts: Collection[str], own_namespace: str = "") -> None:
    """Raises IOFault if the request names another namespace, or none of the hosts that the
    configuration gives this daemon. A daemon that is configured by an IP address does not know its
    name, and accepts any host."""
    details = details_in(request)
    wanted = details.get(_DETAIL)
    if wanted and own_hosts and not any(_may_be(own, str(wanted)) for own in own_hosts):
        raise IOFault(f"{_REFUSAL}: the old address of {wanted} now belongs to {min(own_hosts)}")
    if own_namespace and (details.get(NAMESPACE) or own_namespace) != own_namespace:
        raise IOFault(f"{_OTHER_CLUSTER}: this daemon has namespace {own_namespace}")


def wrong_address(error: RemoteFault) -> WrongHost | None:
    """Returns the caller's error for a refusal of `require_intended`, and None for other errors."""
    for words, kind in ((_REFUSAL, WrongHost), (_OTHER_CLUSTER, OtherCluster)):
        if error.message.startswith(words):
            return kind(error.message)
    return None


def _may_be(own: str, wanted: str) -> bool:
    """Returns whether two hosts may be one. Either name may lack the end of its domain."""
    labels = (name.lower().rstrip(".").split(".") for name in (own, wanted))
    return is_ip(own) or all(one == other for one, other in zip(*labels, strict=False))
