"""requests: flags match the wire format, and defaults match their use in mutate."""

from __future__ import annotations

from hdfsd.journal.editlog.ops import NO_CALL_ID, NO_CLIENT_ID
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate import requests
from hdfsd.namenode.namespace.mutate.requests import EditPlan, RequestInfo
from hdfsd.protocol.wire.messages import client_namenode, xattr


def test_bits_of_flags() -> None:
    for name, bit in client_namenode.CreateFlagProto.items():
        assert getattr(requests, name) == bit
    for name, bit in xattr.XAttrSetFlagProto.items():
        assert getattr(requests, name) == bit


def test_an_internal_request_has_no_call_ids() -> None:
    request = RequestInfo(Principal("hdfs"), 1)
    assert (request.client_id, request.call_id) == (NO_CLIENT_ID, NO_CALL_ID)


def test_an_empty_plan_succeeds_without_steps() -> None:
    assert EditPlan() == ((), None, None, False, True)
