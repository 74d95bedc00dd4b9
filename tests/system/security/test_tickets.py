"""The tickets of a keytab, with a real KDC behind a port that refuses or is silent."""

from __future__ import annotations

import asyncio
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Keytab, Role
from hdfsd.base.errors import ConnectFailed, KerberosFailed
from hdfsd.base.last_good import Health
from hdfsd.io.security import kept_tickets, tickets
from hdfsd.io.security.login import RealLogin
from hdfsd.testing.minicluster.realm import NAME, Realm, program
from tests.support.real.kdc import login_as
from tests.support.real.processes import Processes
from tests.support.real.unreliable_port import UnreliablePort
from tests.support.waiting import until, wait_for

pytestmark = pytest.mark.system

NN, JN = f"nn/localhost@{NAME}", f"jn/localhost@{NAME}"


@pytest.fixture
def kdc(realm: Realm, tmp_path: Path) -> Iterator[UnreliablePort]:
    with UnreliablePort(realm.port) as port:
        text = realm.krb5_conf.read_text().replace(f":{realm.port}", f":{port.port}")
        (tmp_path / "krb5.conf").write_text(text)
        yield port


def behind_port(realm: Realm, tmp_path: Path, name: str = "alice") -> RealLogin:
    return login_as(realm, name, krb5_conf=str(tmp_path / "krb5.conf"))


def health_of(login: RealLogin) -> Health:
    assert isinstance(login._tickets, tickets.KeytabTickets)
    return login._tickets._renewed.health()


def peer_at(server: RealLogin, client: RealLogin) -> str:
    context = server.accept()
    context.step(client.initiate_now(server.principal)[1])
    return context.peer


def test_valid_tickets_serve_while_a_request_waits_for_the_kdc(
    realm: Realm, kdc: UnreliablePort, tmp_path: Path
) -> None:
    alice, server = behind_port(realm, tmp_path), behind_port(realm, tmp_path, "nn")
    alice.initiate_now(NN)
    kdc.set(is_silent=True)

    def ask() -> None:
        with suppress(ConnectFailed):
            alice.initiate_now(JN)

    waiting = threading.Thread(target=ask)
    waiting.start()
    assert isinstance(alice._tickets, tickets.KeytabTickets)
    wait_for("the request", lambda: JN in alice._tickets._renewed._running)
    assert peer_at(server, alice) == f"alice@{NAME}"
    assert not health_of(alice).reason.startswith("can't"), "the request is still waiting"
    kdc.set(refuses=True)
    waiting.join()
    health = health_of(alice)
    assert "the KDC can't be reached" in health.reason
    assert 3_600_000 < health.valid_ms < 366 * 86_400_000
    assert peer_at(server, alice) == f"alice@{NAME}"


def test_an_expired_ticket_is_never_used(realm: Realm, kdc: UnreliablePort, tmp_path: Path) -> None:
    realm.add("fleeting")
    realm.administer('modprinc -maxlife "4 seconds" fleeting')
    login = behind_port(realm, tmp_path, "fleeting")
    login.initiate_now(NN)
    kdc.set(refuses=True)

    def is_over() -> bool:
        try:
            login.initiate_now(NN)
        except ConnectFailed:
            return True
        return False

    wait_for("the ticket's end", is_over)
    kdc.set()
    wait_for("a new ticket", lambda: not is_over())


def test_a_daemon_gets_and_renews_the_tickets_of_a_takeover_by_itself(
    realm: Realm, kdc: UnreliablePort, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tickets, "FRESH_MS_MAX", 0)
    login = behind_port(realm, tmp_path, "nn")
    site = {
        "dfs.nameservices": "ns",
        "dfs.ha.namenodes.ns": "a,b",
        "dfs.namenode.rpc-address.ns.a": "localhost:1",
        "dfs.namenode.rpc-address.ns.b": "localhost:2",
        "dfs.namenode.shared.edits.dir": "qjournal://localhost:3/ns",
    }
    services = (NN, JN, f"HTTP/localhost@{NAME}")
    assert isinstance(login._tickets, tickets.KeytabTickets)
    held = login._tickets._renewed.last

    async def story() -> None:
        kept_tickets.keep_for_takeovers(login, Configuration.parse([], site), Role.NAMENODE)
        renewing = asyncio.ensure_future(kept_tickets.renew_kept())
        await until(lambda: all(map(held, services)))
        first = held(JN)
        await until(lambda: held(JN) is not first)
        renewing.cancel()
        await asyncio.wait((renewing,))

    asyncio.run(story())
    kdc.set(refuses=True)
    for service in (NN, JN, "HTTP/localhost@"):
        assert login.initiate_now(service)[1]


def test_an_unknown_principal_is_no_outage_and_may_be_added(realm: Realm) -> None:
    login = login_as(realm, "alice")
    with pytest.raises(KerberosFailed, match="does not know the principal"):
        login.initiate_now(f"late/localhost@{NAME}")
    assert not health_of(login).reason
    realm.add("late/localhost")

    def is_known() -> bool:
        with suppress(KerberosFailed):
            return bool(login.initiate_now(f"late/localhost@{NAME}"))
        return False

    wait_for("the ticket", is_known)


def test_the_right_key_serves_under_any_number_but_only_for_its_principal(
    realm: Realm, tmp_path: Path
) -> None:
    def server(principal: str, password: str) -> RealLogin:
        keytab = tmp_path / f"{principal.partition('/')[0]}-{password}"
        keytab.write_bytes(realm.keytab("jn").read_bytes())
        entry = f"addent -password -p {principal} -k 1 -e aes256-cts-hmac-sha1-96"
        subprocess.run(
            [program("ktutil")],
            input=f"{entry}\n{password}\nwkt {keytab}\n".encode(),
            env=realm.environment,
            capture_output=True,
            check=True,
        )
        return login_as(realm, "nn", keytab=Keytab(str(keytab), principal))

    realm.administer("addprinc -pw first ad/localhost", "cpw -pw second ad/localhost")
    alice, right = login_as(realm, "alice"), server("ad/localhost", "second")
    assert peer_at(right, alice) == f"alice@{NAME}"
    with pytest.raises(KerberosFailed, match="the key version in the keytab differs"):
        peer_at(server("ad/localhost", "first"), alice)
    with pytest.raises(KerberosFailed):
        right.accept().step(alice.initiate_now(JN)[1])


def guarded(realm: Realm, name: str, life: str = "1 day") -> Callable[[], int]:
    """Adds a user, and returns a function that counts the logins that the KDC has refused."""
    realm.add(name)
    realm.administer(f'modprinc +requires_preauth -maxlife "{life}" {name}')
    return lambda: int(realm.administer(f"getprinc {name}").split("attempts: ")[1].split()[0])


def new_keytab(realm: Realm, name: str, directory: Path) -> Callable[[], object]:
    """Changes a user's key, and returns a function that delivers the keytab."""
    realm.administer(f'ktadd -k "{directory}/new.keytab" {name}')
    return lambda: realm.keytab(name).write_bytes((directory / "new.keytab").read_bytes())


def logs_in(login: RealLogin) -> bool:
    with suppress(KerberosFailed):
        return bool(login.initiate_now(NN))
    return False


@pytest.mark.parametrize("name", ["own", "of_library"])
def test_a_refused_keytab_is_sent_once_until_it_changes(
    realm: Realm, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    failures = guarded(realm, name, "4 seconds")
    settings: dict[str, object] = {}
    if name == "of_library":
        monkeypatch.setenv("KRB5_CLIENT_KTNAME", str(realm.keytab(name)))
        settings = {"keytab": None, "ticket_cache": f"FILE:{tmp_path}/cache"}
    logins = [login_as(realm, name, **settings) for _ in range(2)]
    assert all(map(logs_in, logins))
    deliver = new_keytab(realm, name, tmp_path)
    wait_for("the end of the tickets", lambda: not any(map(logs_in, logins)))
    with pytest.raises(KerberosFailed, match=r"the key version .* repeated only rarely"):
        logins[0].initiate_now(NN)
    assert failures() == 1
    deliver()
    assert all(map(logs_in, logins))


def test_a_daemon_of_a_service_manager_waits_for_its_keytab(
    realm: Realm, tmp_path: Path, processes: Processes
) -> None:
    failures, deliver = guarded(realm, "late"), new_keytab(realm, "late", tmp_path)
    keys = {
        "hadoop.security.authentication": "kerberos",
        "dfs.journalnode.edits.dir": tmp_path / "edits",
        "dfs.journalnode.keytab.file": realm.keytab("late"),
        "dfs.journalnode.kerberos.principal": "late",
        "dfs.namenode.kerberos.principal": "late",
    }
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(f"\0{tmp_path.name}-{os.getpid()}")
        manager.settimeout(60)
        daemon = processes.start(
            "jn",
            [
                sys.executable,
                "-m",
                "hdfsd",
                "journalnode",
                *(f"-D{k}={v}" for k, v in keys.items()),
            ],
            env=realm.environment | {"NOTIFY_SOCKET": f"@{tmp_path.name}-{os.getpid()}"},
        )
        while b"the key version in the keytab differs" not in manager.recv(4096):
            pass
        assert all(manager.recv(4096).startswith(b"EXTEND_TIMEOUT") for _ in range(2))
        assert failures() == 1
        deliver()
        assert (daemon.wait(), failures()) == (1, 0)


FIRST_USE_BY_TWO_THREADS = """
import sys, threading, cffi
from concurrent.futures import ThreadPoolExecutor
from hdfsd.io.security import gssapi

together, loads, both_load = threading.Barrier(2), [], threading.Event()

class Interleaved(cffi.FFI):
    def dlopen(self, name):
        loads.append(name)
        both_load.set() if loads[1:] else both_load.wait(0.3)
        return super().dlopen(name)

    def new(self, kind, *value):
        if kind == "oid *":
            together.wait(60)
        return super().new(kind, *value)

def first_token(service):
    together.wait(60)
    credentials = gssapi.Credentials(gssapi.INITIATE, None, {}, "can't log in")
    context = gssapi.Context(credentials, "can't authenticate", service=service)
    together.wait(60)
    return context.step(b"")

cffi.FFI = Interleaved
with ThreadPoolExecutor(2) as pool:
    assert all(pool.map(first_token, sys.argv[1:]))
assert len(loads) == 1, "objects of one copy of the library don't fit the other"
"""


def test_two_threads_may_be_the_first_users_of_the_library(realm: Realm) -> None:
    variables = {
        "KRB5CCNAME": str(realm.kinit("alice")),
        "MALLOC_PERTURB_": "85",  # With these two, glibc overwrites all memory that is freed.
        "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0",
    }
    done = subprocess.run(
        [sys.executable, "-c", FIRST_USE_BY_TWO_THREADS, NN, JN],
        env={**realm.environment, **variables},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
