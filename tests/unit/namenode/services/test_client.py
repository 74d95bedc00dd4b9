"""ClientProtocol as one service: the available methods, and those that each HA state allows."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import StandbyError
from hdfsd.namenode.state.allowed_calls import HAState, category
from hdfsd.protocol.rpc.server import handlers_of
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.small_namenode import HandlerRig
from tests.support.fixed_states import gate_for

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods


def test_every_method_has_its_handler_in_exactly_one_service() -> None:
    client = HandlerRig().client
    public = [name for one in client.services for name in dir(one) if not name.startswith("_")]
    public.remove("partial_listing")
    assert sorted(public) == sorted(method.handler for method in METHODS.values())
    assert handlers_of(CLIENT_PROTOCOL, client).keys() == METHODS.keys()


def test_private_names_of_the_services_are_not_forwarded() -> None:
    assert not hasattr(HandlerRig().client, "_context")


@pytest.mark.parametrize(
    "name",
    [
        *("create", "append", "addBlock", "complete", "abandonBlock", "getAdditionalDatanode"),
        *("updateBlockForPipeline", "updatePipeline", "renewLease", "recoverLease", "fsync"),
        *("mkdirs", "delete", "rename", "rename2", "concat", "setTimes", "setPermission"),
        *("setOwner", "setReplication", "setQuota", "setXAttr", "removeXAttr", "setAcl"),
        *("getFileInfo", "getListing", "getBlockLocations", "getContentSummary", "getAclStatus"),
        *("getServerDefaults", "setSafeMode", "saveNamespace", "rollEdits", "getFsStats"),
    ],
)
def test_essential_client_methods_have_a_handler(name: str) -> None:
    assert name in handlers_of(CLIENT_PROTOCOL, HandlerRig().client)


@pytest.mark.parametrize("name", METHODS)
def test_a_standby_accepts_only_unchecked_methods(name: str) -> None:
    method = METHODS[name]
    gate = gate_for(HAState.STANDBY, allow_stale_reads=False)
    assert gate is not None
    if category(method) is Category.UNCHECKED:
        gate(method)
        return
    with pytest.raises(StandbyError):
        gate(method)
