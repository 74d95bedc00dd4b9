"""Fencing after the address of the last active NameNode has changed."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from hdfsd.base.ids import Address
from hdfsd.base.ports.coordination import Breadcrumb
from hdfsd.base.ports.shell import ShellResult
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.target import encode
from tests.unit.failover.conftest import NameNode, World

OTHER_PORT, OTHER_HOST = Address("host1", 7020), Address("former", 8020)
"""The addresses at which nn1 became active."""
each_winner = pytest.mark.parametrize("winner", ["nn1", "nn2"])


def leave_breadcrumb(world: World, address: Address, process: NameNode) -> None:
    former = replace(world.settings("nn1").namenode, rpc=address)
    world.ensemble.breadcrumb = Breadcrumb(encode(former, address.host), 1)
    world.elsewhere[address] = process


def forced(world: World) -> list[str]:
    return [f"{values['target_host']}:{values['target_port']}" for _, values in world.shell.ran]


def elect(world: World, winner: str) -> None:
    async def scenario() -> None:
        world.start(winner)
        await world.until(lambda: world.active() == [winner])

    world.run(scenario())


@each_winner
def test_a_restart_on_another_port_needs_no_force(world: World, winner: str) -> None:
    leave_breadcrumb(world, OTHER_PORT, NameNode(alive=False))
    elect(world, winner)
    assert forced(world) == []


@each_winner
@pytest.mark.parametrize("address", [OTHER_PORT, OTHER_HOST])
def test_a_process_at_the_former_address_becomes_standby(
    world: World, winner: str, address: Address
) -> None:
    leave_breadcrumb(world, address, process := NameNode(ServiceState.ACTIVE))
    elect(world, winner)
    assert (process.state, forced(world)) == (ServiceState.STANDBY, [])


@each_winner
@pytest.mark.parametrize("address", [OTHER_PORT, OTHER_HOST])
def test_a_frozen_process_is_fenced_at_the_former_address(
    world: World, winner: str, address: Address
) -> None:
    leave_breadcrumb(world, address, NameNode(ServiceState.ACTIVE, frozen=True))
    elect(world, winner)
    assert forced(world) == [str(address)]


def test_a_namenode_that_answers_on_neither_port_is_fenced_by_force(world: World) -> None:
    leave_breadcrumb(world, OTHER_PORT, NameNode(alive=False))
    world.namenodes["nn1"].kill()
    elect(world, "nn2")
    assert forced(world) == [str(OTHER_PORT)]


def test_another_name_of_the_machine_does_not_spare_the_namenode(world: World) -> None:
    leave_breadcrumb(world, OTHER_HOST, NameNode(alive=False))
    world.namenodes["nn1"].state = ServiceState.ACTIVE
    elect(world, "nn2")
    assert world.namenodes["nn1"].state is ServiceState.STANDBY


def test_a_former_machine_that_cannot_be_fenced_names_the_cure(world: World) -> None:
    async def scenario() -> None:
        leave_breadcrumb(world, OTHER_HOST, NameNode(gone=True))
        world.shell.answers["fence"] = ShellResult(1, "")
        controller = world.start("nn2")
        await asyncio.sleep(10)
        assert world.active() == []
        assert "runs there any more, stop all controllers" in str(await controller.explain())

    world.run(scenario())
