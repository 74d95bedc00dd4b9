"""The promises of ports.coordination, which all four locks keep on their real servers."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.errors import ConnectFailed, HdfsdError, LinkError, OutcomeUnknown, StorageError
from hdfsd.base.ports.coordination import (
    Coordination,
    LockView,
    RehearsingLock,
    SeizableLock,
    SessionState,
)
from hdfsd.daemons.lock_choice import coordination_of
from tests.support.real.commands import output_of
from tests.support.real.deployments import write_keys
from tests.support.real.lease_servers import KUBERNETES_BIN, MANIFESTS, Etcd, Kubernetes
from tests.support.real.processes import PATIENCE_S, Processes

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]

Keys = dict[str, str]
HOLDER = """
import asyncio
from hdfsd.tools.deploy.survey import lock_service
from hdfsd.io.site import configuration_of
async def main():
    async with lock_service(configuration_of([])[0]) as (lock, _):
        while not await lock.try_lock(b"the other process"):
            pass
        print("locked", flush=True)
        await asyncio.sleep(600)
asyncio.run(main())
"""


@pytest.fixture(scope="module")
def etcd(etcd_programs: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Etcd]:
    with Processes(tmp_path_factory.mktemp("servers")) as processes:
        yield Etcd(processes)


@pytest.fixture(scope="module", params=["file", "zookeeper", "etcd", "kubernetes"])
def service(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Keys:
    if request.param == "file":
        return {"hdfsd.ha.lock.dir": str(tmp_path_factory.mktemp("lock"))}
    if request.param == "zookeeper":
        return {"ha.zookeeper.quorum": request.getfixturevalue("zookeeper").quorum}
    etcd = request.getfixturevalue("etcd")
    if request.param == "etcd":
        return dict(etcd.keys)
    request.getfixturevalue("kubernetes_programs")
    return Kubernetes(etcd).keys


def keys_of(service: Keys, name: str, timeout_s: int = 60) -> Keys:
    return {
        **service,
        "dfs.nameservices": name,
        f"dfs.ha.namenodes.{name}": "nn1,nn2",
        "dfs.ha.namenode.id": "nn1",
        f"dfs.namenode.rpc-address.{name}.nn1": "127.0.0.1:1",
        f"dfs.namenode.rpc-address.{name}.nn2": "127.0.0.1:2",
        "hdfsd.ha.lease.duration": f"{timeout_s}s",
        "ha.zookeeper.session-timeout.ms": f"{timeout_s}000",
    }


def play(keys: Keys, story: Callable[[Coordination, Coordination], Awaitable[None]]) -> None:
    """Opens two sessions, formats an election that did not exist, and runs the story."""
    settings = FailoverSettings.from_configuration(Configuration.parse([], keys), lambda _: True)

    async def tell() -> None:
        one, two = coordination_of(settings)[0], coordination_of(settings)[0]
        states: asyncio.Queue[SessionState] = asyncio.Queue()
        try:
            await one.open(states.put_nowait)
            assert await states.get() is SessionState.CONNECTED
            assert not await one.parent_exists()
            with pytest.raises(StorageError, match="-formatZK"):
                await one.try_lock(b"one")
            await one.format()
            await two.open(lambda _: None)
            assert await two.parent_exists()
            await story(one, two)
        finally:
            await one.close()
            await two.close()

    asyncio.run(tell())


def test_one_session_holds_the_lock_until_it_unlocks_or_closes(service: Keys) -> None:
    async def story(one: Coordination, two: Coordination) -> None:
        assert await one.read_lock() is None
        assert await one.try_lock(b"\xffone")
        assert await one.try_lock(b"\xffone")
        assert not await two.try_lock(b"two")
        await two.unlock()
        assert await one.read_lock() == LockView(b"\xffone", mine=True)
        changed = asyncio.Event()
        assert await two.read_lock(changed.set) == LockView(b"\xffone", mine=False)
        await one.unlock()
        await changed.wait()
        assert await two.try_lock(b"two")
        changed.clear()
        await one.read_lock(changed.set)
        await two.close()
        await changed.wait()
        assert await one.try_lock(b"one")
        with pytest.raises(ConnectFailed):
            await two.read_lock()

    play(keys_of(service, "holders"), story)


@contextmanager
def refusing_writes(keys: Keys, etcd: Callable[[], Etcd]) -> Iterator[None]:
    """Makes the service refuse a takeover, in a way that is typical for it."""
    if directory := keys.get("hdfsd.ha.lock.dir"):
        Path(directory).rename(f"{directory}.away")
        yield
        Path(f"{directory}.away").rename(directory)
    elif quorum := keys.get("ha.zookeeper.quorum"):
        client, znode = KazooClient(quorum), f"/hadoop-ha/{keys['dfs.nameservices']}"
        client.start(PATIENCE_S)
        client.set_acls(znode, [make_acl("world", "anyone", read=True, admin=True)])
        yield
        client.set_acls(znode, OPEN_ACL_UNSAFE)
        client.stop()
        client.close()
    elif "hdfsd.ha.etcd.endpoints" in keys:
        etcd().raise_alarm()
        yield
        etcd().control("alarm", "disarm")
    else:
        config = f"--kubeconfig={keys['hdfsd.ha.kubernetes.service-account.dir']}/kubeconfig"
        kubectl = [KUBERNETES_BIN / "kubectl", config, f"--cache-dir={etcd().root}/cache"]
        patch = json.dumps([{"op": "replace", "path": "/rules/0/verbs", "value": ["get", "watch"]}])
        output_of(etcd().run(*kubectl, "patch", "role", "election", "--type=json", "-p", patch))
        yield
        output_of(etcd().run(*kubectl, "apply", "-f", MANIFESTS))


def test_a_rehearsal_changes_nothing_and_meets_the_refusals_of_a_takeover(
    service: Keys, request: pytest.FixtureRequest
) -> None:
    async def until(lock: RehearsingLock, *, is_refused: bool) -> None:
        """Repeats the rehearsal, because Kubernetes applies a new role a moment later."""
        async with asyncio.timeout(PATIENCE_S):
            while True:
                (outcome,) = await asyncio.gather(lock.rehearse(), return_exceptions=True)
                if isinstance(outcome, HdfsdError) if is_refused else outcome is None:
                    return
                await asyncio.sleep(0.05)

    async def story(one: Coordination, two: Coordination) -> None:
        assert isinstance(two, RehearsingLock)
        assert await one.try_lock(b"one")
        await two.rehearse()
        await one.write_breadcrumb(b"one", None)
        before = await two.read_lock(), await two.read_breadcrumb()
        await two.rehearse()
        assert (await two.read_lock(), await two.read_breadcrumb()) == before
        with refusing_writes(keys, lambda: request.getfixturevalue("etcd")):
            await until(two, is_refused=True)
        await until(two, is_refused=False)

    play(keys := keys_of(service, "rehearsals"), story)


def test_exactly_one_of_two_simultaneous_attempts_wins(service: Keys) -> None:
    async def story(one: Coordination, two: Coordination) -> None:
        for _ in range(10):
            assert sum(await asyncio.gather(one.try_lock(b"one"), two.try_lock(b"two"))) == 1
            await asyncio.gather(one.unlock(), two.unlock())

    play(keys_of(service, "races"), story)


def test_the_breadcrumb_has_versions_and_outlasts_its_session(service: Keys) -> None:
    async def story(one: Coordination, two: Coordination) -> None:
        assert await one.try_lock(b"one")
        assert await one.read_breadcrumb() is None
        await one.write_breadcrumb(b"one", None)
        await one.close()
        assert await two.try_lock(b"two")
        first = await two.read_breadcrumb()
        assert first is not None
        assert first.data == b"one"
        with pytest.raises(OutcomeUnknown):
            await two.write_breadcrumb(b"two", None)
        await two.write_breadcrumb(b"two", first.version)
        with pytest.raises(OutcomeUnknown):
            await two.delete_breadcrumb(first.version)
        await two.format(keep=True)
        second = await two.read_breadcrumb()
        assert second is not None
        assert second.data == b"two"
        await two.delete_breadcrumb(second.version)
        assert await two.read_breadcrumb() is None
        assert await two.try_lock(b"two")
        await two.write_breadcrumb(b"two", None)
        await two.format()
        assert await two.read_breadcrumb() is None

    play(keys_of(service, "breadcrumbs"), story)


def test_a_killed_holder_loses_the_lock(service: Keys, processes: Processes) -> None:
    conf = write_keys(processes.directory / "conf", keys_of(service, "killed", timeout_s=4))

    async def story(one: Coordination, two: Coordination) -> None:
        command, env = [sys.executable, "-c", HOLDER], {"HADOOP_CONF_DIR": str(conf)}
        holder = processes.start("holder", command, env=env)
        await asyncio.to_thread(holder.wait_for_output, "locked")
        changed = asyncio.Event()
        assert await one.read_lock(changed.set) == LockView(b"the other process", mine=False)
        holder.kill()
        await changed.wait()
        assert await one.try_lock(b"one")

    play(keys_of(service, "killed"), story)


@pytest.mark.soak
def test_a_holder_whose_loop_hangs_loses_the_lock(
    service: Keys, processes: Processes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hdfsd.io.locks.file.MISSED_RENEWALS_MAX", 2)
    conf = write_keys(processes.directory / "conf", keys_of(service, "hanging", timeout_s=4))
    program = HOLDER.replace("await asyncio.sleep", "import time; time.sleep")

    async def story(one: Coordination, two: Coordination) -> None:
        command, env = [sys.executable, "-c", program], {"HADOOP_CONF_DIR": str(conf)}
        holder = processes.start("holder", command, env=env)
        await asyncio.to_thread(holder.wait_for_output, "locked")
        changed = asyncio.Event()
        if await one.read_lock(changed.set) is not None:
            await asyncio.wait_for(changed.wait(), PATIENCE_S)
        assert await one.try_lock(b"one")
        holder.kill()

    play(keys_of(service, "hanging"), story)


def test_a_lock_is_seized_only_from_the_expected_holder_and_only_once(service: Keys) -> None:
    async def story(one: Coordination, two: Coordination) -> None:
        if "hdfsd.ha.lock.dir" in service:
            assert not isinstance(two, SeizableLock)
            return
        assert isinstance(one, SeizableLock)
        assert isinstance(two, SeizableLock)
        assert await one.try_lock(b"one")
        assert not await two.seize_lock(b"one", b"two"), "the holder has no breadcrumb yet"
        await one.write_breadcrumb(b"one", None)
        before, changed = await one.read_breadcrumb(), asyncio.Event()
        assert before is not None
        await one.read_lock(changed.set)
        assert not await two.seize_lock(b"three", b"two")
        assert await two.seize_lock(b"one", b"two")
        await changed.wait()
        with pytest.raises(LinkError):
            await one.write_breadcrumb(b"one", before.version)
        await one.close()
        await one.open(lambda _: None)
        assert not await one.seize_lock(b"one", b"three")
        assert await two.read_lock() == LockView(b"two", mine=True)
        after = await two.read_breadcrumb()
        assert after is not None
        assert after.data == b"one", "the breadcrumb still names the NameNode to fence"

    play(keys_of(service, "seized"), story)
