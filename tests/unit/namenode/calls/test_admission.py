"""DataNodes that are too old or have no host name may not register."""

from __future__ import annotations

import asyncio
from inspect import isawaitable
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import IncorrectVersion
from hdfsd.daemons.namenode.daemon import operator_files
from hdfsd.namenode.calls.admission import Admission
from hdfsd.namenode.services.datanode import DatanodeService
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import HandlerRig, call


def register(rig: HandlerRig, admission: Admission, version: str, ip: str) -> None:
    request = datanode.RegisterDatanodeRequestProto(registration=registration("d1", 1))
    request.registration.softwareVersion = version
    asking = call("registerDatanode", address=ip, protocol=DATANODE_PROTOCOL)
    reply: Any = DatanodeService(rig.context, admission).register_datanode(request, asking)
    if isawaitable(reply):
        asyncio.run(reply)  # type: ignore[arg-type]


def test_the_minimum_version() -> None:
    rig, admission = HandlerRig(), Admission("3.3.6")
    text = "DataNode version: '3.3.6-SNAPSHOT' Minimum DataNode version: '3.3.6'"
    with pytest.raises(IncorrectVersion, match=text):
        register(rig, admission, "3.3.6-SNAPSHOT", "10.0.0.1")
    assert rig.state.blocks.datanodes.live_count() == 0
    register(rig, admission, "3.10.0", "10.0.0.1")
    assert rig.state.blocks.datanodes.live_count() == 1


def test_a_datanode_without_a_host_name_registers_with_a_warning(
    caplog: pytest.LogCaptureFixture,
) -> None:
    rig, admission = HandlerRig(), Admission(has_name=lambda ip: ip == "10.0.0.1")
    register(rig, admission, "3.4.1", "10.0.0.2")
    assert rig.state.blocks.datanodes.live_count() == 1
    register(rig, admission, "3.4.1", "10.0.0.1")
    (warning,) = (text for text in caplog.messages if "ip-hostname-check" in text)
    assert "hostname cannot be resolved (ip=10.0.0.2)" in warning


def test_an_address_of_this_machine_needs_no_name() -> None:
    assert operator_files(Configuration.defaults).has_name("127.0.0.1")
