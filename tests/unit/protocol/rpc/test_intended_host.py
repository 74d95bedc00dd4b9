from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault, OtherCluster, WrongHost
from hdfsd.protocol.rpc.intended_host import meant_for, require_intended, wrong_address
from hdfsd.protocol.wire.messages import zkfc


@pytest.mark.parametrize("own", [["NN1.a.example."], ["nn1"], ["x", "nn1.a"], ["10.0.0.1"], []])
def test_a_request_for_this_host_is_accepted(own: list[str]) -> None:
    require_intended(meant_for(zkfc.GracefulFailoverRequestProto(), "nn1.a.example"), own)


@pytest.mark.parametrize("own", ["nn2.a.example", "nn1.b.example", "nn11"])
def test_only_a_request_that_names_another_host_is_refused(own: str) -> None:
    request = zkfc.GracefulFailoverRequestProto()
    require_intended(request, [own])
    with pytest.raises(IOFault, match=f"now belongs to {own}") as refusal:
        require_intended(meant_for(request, "nn1.a.example"), [own])
    assert type(wrong_address(refusal.value)) is WrongHost
    assert wrong_address(IOFault("the disk is full")) is None


def test_only_a_request_that_names_another_namespace_is_refused() -> None:
    for named, own in (("7", "7"), ("", "7"), ("7", "")):
        require_intended(meant_for(zkfc.GracefulFailoverRequestProto(), "", named), ["nn1"], own)
    with pytest.raises(IOFault) as refusal:
        require_intended(meant_for(zkfc.GracefulFailoverRequestProto(), "", "8"), ["nn1"], "7")
    assert type(wrong_address(refusal.value)) is OtherCluster
