from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import ConfigError, ConnectFailed, OutcomeUnknown, RemoteFault
from hdfsd.base.ports.shell import ShellResult
from hdfsd.base.ports.ssh import SshTarget
from hdfsd.failover.calls import RequestSource
from hdfsd.failover.fence.fence_methods import Subject, parse_methods
from hdfsd.failover.fence.fencing import (
    FenceAttempt,
    Fencer,
    FencingFailed,
    FencingPlan,
    FencingPorts,
)
from hdfsd.failover.policy import ServiceState

World = Any


def fencer(
    world: World, *lines: str, attempts: list[FenceAttempt] | None = None, ssh: bool = True
) -> Fencer:
    plan = FencingPlan(
        methods=parse_methods(lines),
        environments={"nn1": {"a.b": "c"}},
        graceful_fence_timeout_ms=5000,
        connect_ms=200,
        timeout_ms=60_000,
        ssh_connect_timeout_ms=30_000,
        ssh_key_files=("/keys/a", "/keys/b"),
    )
    ports = FencingPorts(world, world.shell, world.clock, world.ssh if ssh else None)
    record = (lambda _: None) if attempts is None else attempts.append
    return Fencer(plan, ports, RequestSource.CONTROLLER, record=record)


def test_a_namenode_that_becomes_standby_on_request_needs_no_fencing_method(world: World) -> None:
    async def scenario() -> None:
        node = world.settings("nn1").namenode
        world.namenodes["nn1"].state = ServiceState.ACTIVE
        how = await fencer(world, "shell(fence)").fence(node)
        assert how == "NameNode at host1:8020 became standby when it was asked"
        assert world.namenodes["nn1"].orders == [("STANDBY", RequestSource.CONTROLLER)]
        assert world.shell.ran == []
        assert world.namenodes["nn1"].services == [], "the connection is closed"

    world.run(scenario())


@pytest.mark.parametrize("harm", ["dead", "frozen", "refuses"])
def test_methods_are_tried_in_their_order(world: World, harm: str) -> None:
    async def scenario() -> None:
        namenode = world.namenodes["nn1"]
        if harm == "dead":
            namenode.kill()
        elif harm == "frozen":
            namenode.frozen = True
        else:
            namenode.refusal = RemoteFault("not now")
        world.shell.answers["first"] = ShellResult(3, "three\n")
        world.ssh.error = ConnectFailed("host1:22: no ssh session")
        attempts: list[FenceAttempt] = []
        methods = ["sshfence", "shell(first)", "shell(second)", "shell(third)"]
        how = await fencer(world, *methods, attempts=attempts).fence(world.settings("nn1").namenode)
        assert how == "NameNode at host1:8020 fenced by shell(second)"
        assert [command for command, _ in world.shell.ran] == ["first", "second"]
        assert world.shell.ran[0][1]["a_b"] == "c"
        assert [(a.method, a.succeeded) for a in attempts] == [
            ("asked to become standby", False),
            ("sshfence", False),
            ("shell(first)", False),
            ("shell(second)", True),
        ]
        assert attempts[1].detail == "host1:22: no ssh session"
        assert attempts[2].detail == "exit code 3: three"
        # Virtual milliseconds, cut to whole ones.
        assert [abs(a.millis - ms) <= 1 for a, ms in zip(attempts[1:], (4, 2, 2))] == [True] * 3

    world.run(scenario())


@pytest.mark.parametrize(("harm", "waited_ms"), [("gone", 200), ("frozen", 5000)])
def test_a_lost_machine_is_given_up_after_the_time_limit_for_connecting(
    world: World, harm: str, waited_ms: int
) -> None:
    async def scenario() -> None:
        setattr(world.namenodes["nn1"], harm, True)
        attempts: list[FenceAttempt] = []
        how = await fencer(world, "shell(fence)", attempts=attempts).fence(
            world.settings("nn1").namenode
        )
        assert how == "NameNode at host1:8020 fenced by shell(fence)"
        assert abs(attempts[0].millis - waited_ms) <= 2
        assert f"in {waited_ms} ms" in attempts[0].detail
        assert world.namenodes["nn1"].services == [], "the connection is given up"

    world.run(scenario())


def test_a_controller_without_processor_time_does_not_give_up_too_early(world: World) -> None:
    async def scenario() -> None:
        namenode = world.namenodes["nn1"]
        namenode.state, namenode.connects_in_turns = ServiceState.ACTIVE, 5
        how = await fencer(world, "shell(fence)").fence(world.settings("nn1").namenode)
        assert how == "NameNode at host1:8020 became standby when it was asked"

    world.run(scenario())


def test_the_output_of_every_method_is_recorded(world: World) -> None:
    async def scenario() -> None:
        world.namenodes["nn1"].kill()
        world.shell.answers["loud"] = ShellResult(1, "x" * 100_000 + " end\n")
        world.shell.answers["late"] = ShellResult(-1, "")
        world.ssh.error = ConfigError("key.pem has a passphrase")
        methods = ["shell(loud)", "shell(late)", "sshfence", "shell(a,b)", "shell(no-such-shell)"]
        with pytest.raises(FencingFailed) as caught:
            await fencer(world, *methods).fence(world.settings("nn1").namenode)
        said = str(caught.value)
        assert said.startswith("Unable to fence NameNode at host1:8020: shell(loud): exit code 1")
        late = "shell(late): the command was killed: it did not end within 60000 ms"
        assert f"x end; {late}; sshfence: key.pem has a passphrase" in said
        assert "haadmin -failover only" in said
        assert "No such file or directory" in said
        assert len(said) < 2000

    world.run(scenario())


def test_a_method_that_does_nothing_starts_no_shell(world: World) -> None:
    async def scenario() -> None:
        world.namenodes["nn1"].kill()
        attempts: list[FenceAttempt] = []
        fencing = fencer(world, "shell(/bin/true)", attempts=attempts)
        assert "fenced by shell(/bin/true)" in await fencing.fence(world.settings("nn1").namenode)
        assert world.shell.ran == []
        assert (attempts[-1].succeeded, attempts[-1].detail) == (True, "the command does nothing")

    world.run(scenario())


def test_no_methods(world: World) -> None:
    async def scenario() -> None:
        world.namenodes["nn1"].kill()
        with pytest.raises(FencingFailed, match=r"dfs.ha.fencing.methods is empty"):
            await fencer(world).fence(world.settings("nn1").namenode)

    world.run(scenario())


def test_both_nodes_of_a_failover_by_hand(world: World) -> None:
    async def scenario() -> None:
        settings = world.settings("nn1")
        old, new = settings.namenode, settings.peers[0]
        nodes = ((new, Subject.TARGET), (old, Subject.SOURCE))
        world.shell.answers["bad"] = ShellResult(1, "")
        await fencer(world, "shell(bad,x)", "shell(up,down)").force(*nodes)
        assert [command for command, _ in world.shell.ran] == ["bad", "up", "down"]
        assert world.shell.ran[1][1]["target_namenodeid"] == "nn2"
        assert world.shell.ran[2][1]["source_namenodeid"] == "nn1"

    world.run(scenario())


FUSER = "PATH=$PATH:/sbin:/usr/sbin fuser -v -k -n tcp 8020"
NC = "nc -z host1 8020"


@pytest.mark.parametrize(
    ("fuser", "nc", "commands", "fenced", "said"),
    [
        (0, 0, [FUSER], True, "was killed"),
        (1, 1, [FUSER, NC], True, "no process listens on the port"),
        (1, 0, [FUSER, NC], False, "a process still listens, and this user can't kill it"),
        (1, 127, [FUSER, NC], False, "nc is not installed on that machine"),
        (1, -1, [FUSER, NC], False, "nc did not end in time"),
        (127, 0, [FUSER], False, "install psmisc"),
        (-1, 0, [FUSER], False, "fuser ended with -1"),
    ],
)
def test_by_ssh(
    world: World, fuser: int, nc: int, commands: list[str], fenced: bool, said: str
) -> None:
    async def scenario() -> None:
        world.ssh.answers = {"fuser": ShellResult(fuser, "8020/tcp: 77"), "nc": ShellResult(nc, "")}
        attempts: list[FenceAttempt] = []
        node = world.settings("nn1").namenode
        fencing = fencer(world, "sshfence(hdfs:2222)", attempts=attempts).force((node, None))
        if fenced:
            assert await fencing == "NameNode at host1:8020 fenced by sshfence(hdfs:2222)"
        else:
            with pytest.raises(FencingFailed, match=said):
                await fencing
        assert world.ssh.targets == [(SshTarget("host1", 2222, "hdfs"), ("/keys/a", "/keys/b"))]
        assert world.ssh.ran == commands
        assert world.ssh.opened == 0, "the session is closed"
        assert said in attempts[0].detail

    world.run(scenario())


def test_a_link_that_breaks_during_the_kill_proves_nothing(world: World) -> None:
    async def scenario() -> None:
        world.ssh.answers["fuser"] = OutcomeUnknown("host1:22: connection lost")
        with pytest.raises(FencingFailed, match="connection lost"):
            await fencer(world, "sshfence").force((world.settings("nn1").namenode, None))
        assert world.ssh.opened == 0

    world.run(scenario())


def test_ssh_spares_the_node_that_shall_become_active(world: World) -> None:
    async def scenario() -> None:
        settings = world.settings("nn1")
        nodes = ((settings.peers[0], Subject.TARGET), (settings.namenode, Subject.SOURCE))
        await fencer(world, "sshfence").force(*nodes)
        assert [target.host for target, _ in world.ssh.targets] == ["host1"]

    world.run(scenario())


def test_where_there_is_no_ssh(world: World) -> None:
    async def scenario() -> None:
        with pytest.raises(FencingFailed, match="no machine can be reached by ssh from here"):
            await fencer(world, "sshfence", ssh=False).force((world.settings("nn1").namenode, None))

    world.run(scenario())
