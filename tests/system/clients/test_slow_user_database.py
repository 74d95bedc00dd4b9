"""A user database that does not answer delays only the users whose groups are being looked up.

The NameNode has its own /etc/group (a mount namespace). While a lease is held on that file, opening
it blocks, as a lookup in a slow network directory would.
"""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.base.errors import AccessControl
from hdfsd.protocol.wire.messages import Message, acl, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.real.commands import HDFSD
from tests.support.real.deployments import SingleSite
from tests.support.real.rpc_calls import rpc_client

pytestmark = pytest.mark.system

USER, GROUP = "daemon", "operators"
"""A user that exists on every machine, and its group in the test's database."""
WAIT_MS = 120_000
CALLS = 50


@contextlib.contextmanager
def held(path: Path) -> Iterator[None]:
    """Blocks every open of the file until this ends or the kernel breaks the lease (45 s)."""
    # SIGIO reports that a process waits for the file.
    before = signal.signal(signal.SIGIO, signal.SIG_IGN)
    descriptor = os.open(path, os.O_RDWR)
    try:
        fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield
    finally:
        os.close(descriptor)
        signal.signal(signal.SIGIO, before)


@pytest.fixture
def namenode(tmp_path: Path, network_namespaces: None) -> Iterator[SingleSite]:
    """A NameNode whose /etc/group is the file `group`; root is its superuser."""
    (tmp_path / "group").write_text(f"root:x:0:\ndaemon:x:1:\n{GROUP}:x:4711:{USER}\n")
    mount = f'mount --bind {tmp_path}/group /etc/group && exec "$@"'
    unshare = ["unshare", "--mount", "--propagation", "private", "sh", "-c", mount, "sh"]
    with SingleSite(tmp_path) as made:
        made.must("namenode", "-format", "-nonInteractive")
        command = [*unshare, *HDFSD, "--config", made.conf_dir, "namenode"]
        made.processes.start("namenode", command).wait_for_port(made.address.port)
        yield made


def mkdirs(path: str, mode: int) -> Message:
    permission = acl.FsPermissionProto(perm=mode)
    return client_namenode.MkdirsRequestProto(src=path, masked=permission, createParent=True)


async def wait_while_others_go_on(namenode: SingleSite) -> None:
    root, other = (rpc_client(namenode.address, CLIENT_PROTOCOL, user) for user in ("root", USER))
    await root.call("mkdirs", mkdirs("/ops", 0o770), deadline_ms=WAIT_MS)
    await root.call(
        "setOwner",
        client_namenode.SetOwnerRequestProto(src="/ops", groupname=GROUP),
        deadline_ms=WAIT_MS,
    )
    with held(namenode.root / "group"):
        waiting = other.send("mkdirs", mkdirs("/ops/a", 0o700), deadline_ms=WAIT_MS)
        for number in range(CALLS):
            await root.call("mkdirs", mkdirs(f"/ops/{number}", 0o700), deadline_ms=WAIT_MS)
        assert not waiting.done(), "nobody knows its groups yet"
    assert (await waiting).result, "it may write there as one of the group"
    with pytest.raises(AccessControl):
        await other.call("mkdirs", mkdirs("/elsewhere", 0o700), deadline_ms=WAIT_MS)
    await root.close()
    await other.close()


def test_who_is_not_known_waits_for_it_alone(namenode: SingleSite) -> None:
    asyncio.run(wait_while_others_go_on(namenode))
