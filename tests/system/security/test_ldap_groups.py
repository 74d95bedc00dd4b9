"""Groups from Debian's slapd. tests/interop/security/test_directory.py asks Hadoop the same."""

from __future__ import annotations

import asyncio
import json
import socket
import urllib.request
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import ldap3
import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AuthorizationFailed, ConfigError
from hdfsd.base.ports.groups import UNKNOWN_GROUPS, Groups
from hdfsd.daemons.web.kms.acls import Acls, Right
from hdfsd.io import resolver
from hdfsd.io.security.group_mapping import cached_groups, uncached_groups
from hdfsd.io.security.ldap import SearchTooLong
from hdfsd.protocol.rpc.access.service_policy import AccessList, service_rules
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, QJOURNAL_PROTOCOL
from tests.support.certificates import authority
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.directory import (
    ASKED,
    BASE,
    CLASSES,
    MANY,
    MAPPING,
    MAPPINGS,
    READER,
    READER_PASSWORD,
    ROOTS_GROUPS,
    Directory,
    running_directory,
    searching_as,
)
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import HOST, free_ports
from tests.support.real.unreliable_port import UnreliablePort
from tests.support.waiting import wait_for
from tests.system import monitoring_files

pytestmark = pytest.mark.system

ALICES = {"Analysts", "ops"}
PROVIDERS = "hadoop.security.credential.provider.path"


def groups_of(keys: Mapping[str, str], user: str = "alice") -> set[str]:
    return set(asyncio.run(uncached_groups(Configuration.parse([], keys)).of(user)))


def stored(directory: Path, alias: str) -> dict[str, str]:
    provider = f"localjceks://file{directory}/ldap.jceks"
    words = ("credential", "create", alias, "-provider", provider)
    output_of(run_hdfsd(*words, stdin=f"{READER_PASSWORD}\n".encode()))
    return {PROVIDERS: provider}


@pytest.mark.parametrize("name", MAPPINGS)
def test_each_mapping_finds_its_groups(ldap: Directory, name: str) -> None:
    changes, expected = MAPPINGS[name]
    found = {user: groups_of(ldap.group_keys(changes), user) for user in ASKED}
    assert {user: groups for user, groups in found.items() if groups} == expected


def test_groups_beyond_the_size_limit_come_in_pages(ldap: Directory) -> None:
    assert len(groups_of(ldap.group_keys(), "dave")) == MANY


@pytest.mark.parametrize(("account", "count"), [("alice", MANY), ("bob", 500), ("carol", 500)])
def test_a_server_that_limits_pages_gives_as_many_groups_as_it_can(
    ldap: Directory, caplog: pytest.LogCaptureFixture, account: str, count: int
) -> None:
    found = groups_of(ldap.group_keys(searching_as(account)), "dave")
    assert (len(found - {UNKNOWN_GROUPS}), UNKNOWN_GROUPS in found) == (count, count == 500)
    assert ("only a part" in caplog.text) == (count < MANY)


def test_bases_are_relative_to_the_name_in_the_url(ldap: Directory) -> None:
    changes = {".ldap.url": f"{ldap.url}/{BASE}", ".ldap.base": "", ".ldap.userbase": "ou=people"}
    assert groups_of(ldap.group_keys(changes)) == ALICES


def test_the_password_may_be_in_a_file_or_a_store(ldap: Directory, tmp_path: Path) -> None:
    (tmp_path / "password").write_text(f"{READER_PASSWORD}\n")
    in_file = {".ldap.bind.password": "", ".ldap.bind.password.file": str(tmp_path / "password")}
    assert groups_of(ldap.group_keys(in_file)) == ALICES
    wrong = {".ldap.bind.password": "outdated"}
    aliased = ldap.group_keys(wrong | {".ldap.bind.password.alias": "Reader"})
    assert groups_of(aliased | stored(tmp_path, "Reader")) == ALICES
    with pytest.raises(OSError, match="invalidCredentials") as refused:
        groups_of(ldap.group_keys(wrong))
    assert "outdated" not in str(refused.value)


@pytest.mark.parametrize("part", ["provider.ad.ldap", "ldap"])
def test_a_provider_finds_its_password_under_its_own_key_or_the_common_one(
    ldap: Directory, tmp_path: Path, part: str
) -> None:
    changes = {**MAPPINGS["combined"][0], ".providers": "ad", ".ldap.bind.password": ""}
    store = stored(tmp_path, f"{MAPPING}.{part}.bind.password")
    assert groups_of(ldap.group_keys(changes) | store) == ALICES


def test_the_next_account_replaces_a_refused_one(ldap: Directory) -> None:
    accounts = {".ldap.bind.users": "old,new"}
    for alias, password in (("old", "outdated"), ("new", READER_PASSWORD)):
        accounts[f".ldap.bind.users.{alias}.bind.user"] = READER
        accounts[f".ldap.bind.users.{alias}.bind.password"] = password
    assert groups_of(ldap.group_keys(accounts | {".ldap.bind.password": ""})) == ALICES


def test_the_next_server_replaces_dead_and_silent_ones(ldap: Directory) -> None:
    with socket.create_server((HOST, 0)) as silent:
        ports = (free_ports(1)[0], silent.getsockname()[1], ldap.port)
        changes = {
            ".ldap.url": ",".join(f"ldap://{HOST}:{port}" for port in ports),
            ".ldap.read.timeout.ms": "2000",
            ".ldap.num.attempts": "9",
            ".ldap.num.attempts.before.failover": "1",
        }
        assert groups_of(ldap.group_keys(changes)) == ALICES


def test_a_failure_is_not_taken_for_a_user_without_groups(ldap: Directory) -> None:
    with pytest.raises(OSError, match="the search in 'dc=no' failed: noSuchObject"):
        groups_of(ldap.group_keys({".ldap.base": "dc=no"}))
    composite = ldap.group_keys(
        {
            "": f"{CLASSES}CompositeGroupsMapping",
            ".providers": "ad,machine",
            ".provider.ad": f"{CLASSES}LdapGroupsMapping",
            ".provider.ad.ldap.url": f"ldap://{HOST}:{free_ports(1)[0]}",
            ".provider.machine": f"{CLASSES}JniBasedUnixGroupsMapping",
        }
    )
    incomplete = groups_of(composite, "root")
    assert incomplete == ROOTS_GROUPS | {UNKNOWN_GROUPS}
    # The directory might have named a group of a blacklist.
    root, blacklist = Caller("root", None, "127.0.0.1"), AccessList.parse(" guests")
    acls = Acls({"hadoop.kms.blacklist.GET": blacklist})
    assert [acls.grants(right, root, incomplete) for right in (Right.GET, Right.CREATE)] == [
        False,
        True,
    ]
    blocked = {"security.service.authorization.default.acl.blocked": " guests"}
    rules = service_rules(Configuration.parse([], blocked), lambda _: ())
    rules[QJOURNAL_PROTOCOL].check(QJOURNAL_PROTOCOL, root, incomplete)
    with pytest.raises(AuthorizationFailed):
        rules[CLIENT_PROTOCOL].check(CLIENT_PROTOCOL, root, incomplete)
    with pytest.raises(OSError, match="refused"):
        groups_of(composite, "nobody-at-all")


def test_tls_verifies_the_server(ldap: Directory) -> None:
    trust = {".ldap.ssl.truststore": str(ldap.root / "authority.pem")}
    assert groups_of(ldap.group_keys(trust | {".ldap.url": ldap.tls_url})) == ALICES
    forced = {".ldap.url": ldap.tls_url.replace("ldaps", "ldap"), ".ldap.ssl": "true"}
    assert groups_of(ldap.group_keys(trust | forced)) == ALICES
    with pytest.raises(OSError, match="CERTIFICATE_VERIFY_FAILED"):
        groups_of(ldap.group_keys({".ldap.url": ldap.tls_url}))
    with pytest.raises(OSError, match="Hostname mismatch"):
        groups_of(ldap.group_keys(trust | {".ldap.url": ldap.tls_url.replace(HOST, "localhost")}))


def test_a_client_certificate_is_presented(
    need_program: Callable[[str, str], str], tmp_path: Path
) -> None:
    with running_directory(need_program("slapd", "slapd"), tmp_path, needs_certificate=True) as own:
        tls = {".ldap.url": own.tls_url, ".ldap.ssl.truststore": str(tmp_path / "authority.pem")}
        with pytest.raises(OSError, match=own.tls_url):
            groups_of(own.group_keys(tls))
        tls[".ldap.ssl.keystore"] = str(tmp_path / "client.p12")
        assert groups_of(own.group_keys(tls | {".ldap.ssl.keystore.password": "client"})) == ALICES


def finds_alice(groups: Groups) -> bool:
    try:
        return set(asyncio.run(groups.of("alice"))) == ALICES
    except OSError:
        return False


def test_a_new_password_needs_no_restart(ldap: Directory, tmp_path: Path) -> None:
    (file := tmp_path / "password").write_text("outdated")
    keys = ldap.group_keys({".ldap.bind.password": "", ".ldap.bind.password.file": str(file)})
    groups = uncached_groups(Configuration.parse([], keys))
    file.write_text("")
    with pytest.raises(OSError, match="invalidCredentials"):  # The search is not anonymous.
        asyncio.run(groups.of("alice"))
    file.write_text(READER_PASSWORD)
    wait_for("the new password", lambda: finds_alice(groups))


def test_a_refused_password_is_sent_once(
    ldap: Directory, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    binds, bind = [], ldap3.Connection.bind

    def counted(connection: ldap3.Connection, **options: bool) -> object:
        binds.append(connection.password)
        return bind(connection, **options)

    monkeypatch.setattr(ldap3.Connection, "bind", counted)
    (file := tmp_path / "password").write_text("former")
    keys = ldap.group_keys({".ldap.bind.password": "", ".ldap.bind.password.file": str(file)})
    groups = uncached_groups(Configuration.parse([], keys))

    async def look_up() -> list[object]:
        users = (f"user{number}" for number in range(20))
        return [*await asyncio.gather(*map(groups.of, users), return_exceptions=True)]

    assert all("invalidCredentials" in str(found) for found in asyncio.run(look_up()))
    assert binds == [b"former"]


def test_javas_key_store_has_the_clients_certificate(
    need_program: Callable[[str, str], str], tmp_path: Path
) -> None:
    with running_directory(need_program("slapd", "slapd"), tmp_path, needs_certificate=True) as own:

        def works(keystore: str) -> bool:
            options = {
                "javax.net.ssl.trustStore": str(tmp_path / "authority.pem"),
                "javax.net.ssl.keyStore": str(tmp_path / keystore),
                "javax.net.ssl.keyStorePassword": "client",
            }
            keys = own.group_keys({".ldap.url": own.tls_url})
            return finds_alice(uncached_groups(Configuration.parse([], keys, properties=options)))

        assert works("client.p12")
        assert not works("missing.p12")


def test_a_new_trust_store_needs_no_restart(ldap: Directory, tmp_path: Path) -> None:
    (store := tmp_path / "trusted.pem").write_bytes(authority("former").certificate_pem())
    keys = ldap.group_keys({".ldap.url": ldap.tls_url, ".ldap.ssl.truststore": str(store)})
    groups = uncached_groups(Configuration.parse([], keys))
    assert not finds_alice(groups)
    store.write_bytes((ldap.root / "authority.pem").read_bytes())
    wait_for("the new authority", lambda: finds_alice(groups))


@pytest.mark.parametrize(("value", "is_off"), [("true", True), ("", True), ("false", False)])
def test_javas_property_drops_the_check_of_the_name_but_not_of_the_authority(
    ldap: Directory, value: str, is_off: bool
) -> None:
    options = {"com.sun.jndi.ldap.object.disableEndpointIdentification": value}

    def works(truststore: object) -> bool:
        url = ldap.tls_url.replace(HOST, "localhost")
        keys = ldap.group_keys({".ldap.url": url, ".ldap.ssl.truststore": str(truststore)})
        return finds_alice(uncached_groups(Configuration.parse([], keys, properties=options)))

    assert works(ldap.root / "authority.pem") is is_off
    assert not works("")


def test_a_known_directory_outlasts_an_outage_of_dns(
    ldap: Directory, monkeypatch: pytest.MonkeyPatch
) -> None:
    real, answers = socket.getaddrinfo, [HOST]

    def look_up(host: str, *arguments: object, **options: object) -> object:
        if host == "directory.test" and not answers:
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        return real(HOST if host == "directory.test" else host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    monkeypatch.setattr(resolver, "FRESH_MS", 0)
    monkeypatch.setattr(resolver, "_answers", resolver._Answers())
    monkeypatch.setattr(resolver, "_kept", {})
    keys = ldap.group_keys({".ldap.url": f"ldap://directory.test:{ldap.port}"})
    assert groups_of(keys) == ALICES
    answers.clear()
    assert groups_of(keys) == ALICES


@contextmanager
def overloaded_directory() -> Iterator[str]:
    """Yields the URL of a server that accepts one login, and answers its search with
    timeLimitExceeded (RFC 4511)."""

    def answer_once(listener: socket.socket) -> None:
        with listener, listener.accept()[0] as connection:
            for operation, result in ((0x61, 0), (0x65, 3)):
                request = connection.recv(1 << 16)
                at = 2 + (request[1] & 0x7F if request[1] & 0x80 else 0)
                number = request[at : at + 2 + request[at + 1]]
                reply = number + bytes([operation, 7, 10, 1, result, 4, 0, 4, 0])
                connection.sendall(bytes([0x30, len(reply)]) + reply)
            connection.recv(1 << 16)

    with ThreadPoolExecutor(1) as thread:
        listener = socket.create_server((HOST, 0))
        url = f"ldap://{HOST}:{listener.getsockname()[1]}"
        thread.submit(answer_once, listener)
        yield url


def test_a_search_beyond_the_time_limit_ends_with_its_reason_at_the_first_attempt() -> None:
    with overloaded_directory() as url:
        keys = {MAPPING: f"{CLASSES}LdapGroupsMapping", f"{MAPPING}.ldap.url": url}
        with pytest.raises(SearchTooLong, match=f"^{url}: [^;]* time limit: index[^;]*$"):
            groups_of(keys)


@pytest.mark.parametrize("separator", [",", " "])
def test_a_search_beyond_one_servers_time_limit_goes_to_the_next(
    ldap: Directory, separator: str
) -> None:
    with overloaded_directory() as url:
        urls = f"{url}{separator}ldap://{HOST}:{ldap.port}"
        assert groups_of(ldap.group_keys({".ldap.url": urls})) == ALICES


def test_a_missing_password_file_stops_only_daemons_that_need_groups(ldap: Directory) -> None:
    changes = {".ldap.bind.password": "", ".ldap.bind.password.file": "/no/such/file"}
    conf = Configuration.parse([], ldap.group_keys(changes))
    with pytest.raises(ConfigError, match="/no/such/file"):
        cached_groups(conf, is_needed=True)
    groups = cached_groups(conf)
    with pytest.raises(OSError, match="/no/such/file"):
        asyncio.run(groups.of("alice"))


@pytest.fixture
def port(ldap: Directory) -> Iterator[UnreliablePort]:
    with UnreliablePort(ldap.port) as found:
        yield found


def test_a_cluster_grants_access_by_groups_also_while_the_directory_hangs(
    ldap: Directory, port: UnreliablePort, start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    keys = ldap.group_keys({".ldap.bind.password": "", ".ldap.url": f"ldap://{port}"})
    keys |= stored(tmp_path, "hadoop.security.group.mapping.ldap.bind.password")
    keys["hadoop.security.groups.cache.secs"] = "3600"
    cluster = start_own_cluster(*SMALL, keys=keys)
    assert "alice : Analysts ops\n" in cluster.must("groups", "alice")
    cluster.must("dfs", "-mkdir", "/ops")
    cluster.must("dfs", "-chgrp", "ops", "/ops")
    cluster.must("dfs", "-chmod", "770", "/ops")
    alice = cluster.acting_as("alice")
    alice.must("dfs", "-touchz", "/ops/first")
    assert "Permission denied" in cluster.acting_as("carol").run("dfs", "-ls", "/ops").stderr
    ldap.process.freeze()
    try:
        words = ("--config", cluster.conf_dir, "dfs", "-touchz", "/ops/bobs")
        bob = cluster.processes.hdfsd("bob", *words, env=cluster.env("bob"))
        bob.wait_for("bob's lookup", lambda: has_unread_request(ldap.port))
        alice.must("dfs", "-touchz", "/ops/second")
        assert bob.poll() is None
    finally:
        ldap.process.thaw()
    assert bob.wait() == 0
    assert failing_seconds(cluster) == 0
    port.set(refuses=True)
    assert "refused" in cluster.run("groups", "dave").stderr
    alice.must("dfs", "-touchz", "/ops/third")
    assert failing_seconds(cluster) > 0
    findings = json.loads(cluster.run("doctor", "--json").stdout)["findings"]
    (found,) = (one for one in findings if one["rule"] == "outside-service-failing")
    assert found["subject"] == "LDAP"
    assert str(port) in found["problem"]


def failing_seconds(cluster: MiniCluster) -> float:
    metric = "hdfsd_outside_service_failing_seconds"
    assert metric in " ".join(monitoring_files.alert_queries())
    with urllib.request.urlopen(f"http://{cluster.wait_for_active()['http']}/metrics") as page:
        return float(page.read().decode().partition(f'{metric}{{name="LDAP"}} ')[2].split()[0])


def has_unread_request(port: int) -> bool:
    rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:])
    return any(row[1].endswith(f":{port:04X}") and int(row[4][9:], 16) for row in rows)
