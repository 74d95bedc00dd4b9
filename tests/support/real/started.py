"""Adapter. Waits until a NameNode, Hadoop's or ours, answers calls."""

from __future__ import annotations

from hdfsd.base.errors import ConnectFailed, HdfsdError, RetriableError
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.real.ports import HOST
from tests.support.real.rpc_calls import call
from tests.support.waiting import wait_for


def wait_for_namenode(port: int) -> None:
    wait_for(f"the NameNode at {port} has started", lambda: has_started(port))


def has_started(port: int) -> bool:
    """Probes the NameNode once. An open port is not enough: Hadoop's NameNode listens before it has
    started, and refuses every call with "NameNode still not started" until then."""
    request = client_namenode.GetServerDefaultsRequestProto()
    try:
        call(Address(HOST, port), CLIENT_PROTOCOL, "getServerDefaults", request)
    except HdfsdError as error:
        # A standby refuses the call for another reason.
        return not isinstance(error, ConnectFailed | RetriableError)
    return True
