"""The lists of DataNodes that dfs.hosts and dfs.hosts.exclude name."""

from __future__ import annotations

import socket
import threading
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.daemons.namenode.host_files import read_host_lists
from tests.support.waiting import PATIENCE_S

NAMES = {"dn1": ["10.0.0.1"], "two-cards": ["10.0.0.2", "10.0.1.2"], "localhost": ["127.0.0.1"]}


@pytest.fixture(autouse=True)
def names(monkeypatch: pytest.MonkeyPatch) -> dict[str, list[str]]:
    """The addresses that the name service knows; a test may change them."""
    known, real = dict(NAMES), socket.getaddrinfo

    def look_up(host: str, port: None, *more: int) -> list[tuple[object, ...]]:
        ips = known.get(host, [host])
        return [one for ip in ips for one in real(ip, port, *more, flags=socket.AI_NUMERICHOST)]

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    return known


def lists_in(directory: Path, encoding: str = "utf-8", **texts: str):  # type: ignore[no-untyped-def]
    """`hosts` and `exclude`: the contents of the files."""
    keys = {}
    for name, key in (("hosts", "dfs.hosts"), ("exclude", "dfs.hosts.exclude")):
        if name in texts:
            (directory / name).write_text(texts[name], encoding)
            keys[key] = str(directory / name)
    return read_host_lists(Configuration.parse([], keys))


def test_slow_names_of_retired_machines_do_not_add_up(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    retired = [f"retired{number}" for number in range(10)]
    all_asked = threading.Barrier(len(retired), timeout=PATIENCE_S)

    def look_up(*_: object, **__: object) -> None:
        all_asked.wait()
        raise socket.gaierror

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    lists_in(tmp_path, exclude="\n".join(retired))
    assert caplog.text.count("can't be resolved") == len(retired)


def test_names_and_addresses(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    lists = lists_in(tmp_path, hosts="localhost\n10.0.0.1:9866 # one\n", exclude="10.0.0.1 a:b:c")
    assert lists.includes("127.0.0.1", 5)
    assert lists.includes("10.0.0.1", 9866)
    assert not lists.includes("10.0.0.1", 5)
    assert lists.excludes("10.0.0.1", 5)
    assert "ignoring 'a:b:c', which can't be resolved" in caplog.text


def test_without_entries_all_may_join(tmp_path: Path) -> None:
    assert lists_in(tmp_path).includes("10.0.0.1", 1)
    assert lists_in(tmp_path, hosts="# nobody yet\n").includes("10.0.0.1", 1)


def test_a_list_that_can_not_be_read_is_not_an_empty_one(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"^dfs.hosts=.*/none: No such file"):
        read_host_lists(Configuration.parse([], {"dfs.hosts": str(tmp_path / "none")}))
    with pytest.raises(ConfigError, match="none of its 1 hosts can be resolved"):
        lists_in(tmp_path, hosts="a:b:c")


def test_only_an_optional_list_of_excluded_hosts_may_be_missing(tmp_path: Path) -> None:
    keys = {"dfs.hosts.exclude": str(tmp_path / "none")}
    with pytest.raises(ConfigError, match="No such file"):
        read_host_lists(Configuration.parse([], keys))
    keys["hdfsd.hosts.exclude.optional"] = "true"
    assert read_host_lists(Configuration.parse([], keys)).includes("10.0.0.1", 1)
    with pytest.raises(ConfigError, match="No such file"):
        read_host_lists(Configuration.parse([], keys | {"dfs.hosts": str(tmp_path / "none")}))


def combined(directory: Path, text: str, encoding: str = "utf-8"):  # type: ignore[no-untyped-def]
    (directory / "hosts.json").write_text(text, encoding)
    keys = {
        "dfs.hosts": str(directory / "hosts.json"),
        "dfs.namenode.hosts.provider.classname": (
            "org.apache.hadoop.hdfs.server.blockmanagement.CombinedHostFileManager"
        ),
    }
    return read_host_lists(Configuration.parse([], keys))


def test_one_json_file_with_the_state_of_each_datanode(tmp_path: Path) -> None:
    away = '{"hostName": "10.0.0.2", "adminState": "IN_MAINTENANCE"}'
    leaving = '{"hostName": "10.0.0.3", "port": 5, "adminState": "DECOMMISSIONED"}'
    lists = combined(tmp_path, f'[{{"hostName": "localhost"}}, {away}, {leaving}]')
    assert lists.includes("127.0.0.1", 1)
    assert lists.includes("10.0.0.2", 1)
    assert not lists.includes("10.0.0.4", 1)
    assert lists.is_in_maintenance("10.0.0.2", 1, 1 << 50)
    in_domain = combined(tmp_path, '[{"hostName": "10.0.0.2", "upgradeDomain": "d"}]')
    assert (in_domain.upgrade_domain("10.0.0.2", 1), in_domain.upgrade_domain("::1", 1)) == (
        "d",
        "",
    )
    assert (lists.excludes("10.0.0.3", 5), lists.excludes("10.0.0.3", 6)) == (True, False)
    # As in Hadoop, all may join if none is listed as an ordinary DataNode.
    assert combined(tmp_path, f"[{away}]").includes("10.0.0.4", 1)
    assert combined(tmp_path, "").includes("10.0.0.4", 1)
    with pytest.raises(ConfigError, match="write an object with hostName"):
        combined(tmp_path, "[{}]")


def test_utf16_without_a_mark_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="byte order mark"):
        lists_in(tmp_path, "utf-16-le", exclude="dn1\n")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_the_encoding_does_not_matter(tmp_path: Path, encoding: str) -> None:
    text = "dn1\r\n10.0.0.3 # Zürich\r\n"
    lists = lists_in(tmp_path, encoding, hosts=text, exclude=text)
    assert [entry.ip for entry in lists.included] == ["10.0.0.1", "10.0.0.3"]
    assert lists.excludes("10.0.0.1", 1)
    lists = combined(tmp_path, '[{"hostName": "dn1"}]', encoding)
    assert [entry.ip for entry in lists.included] == ["10.0.0.1"]


def test_a_retired_host_excludes_nobody(tmp_path: Path) -> None:
    retired = '[{"hostName": "retired", "adminState": "DECOMMISSIONED"}]'
    for lists in lists_in(tmp_path, exclude="retired"), combined(tmp_path, retired):
        assert (lists.includes("10.0.0.1", 1), lists.excludes("10.0.0.1", 1)) == (True, False)


def test_a_name_stands_for_all_its_addresses(tmp_path: Path) -> None:
    lists = lists_in(tmp_path, hosts="two-cards", exclude="two-cards")
    assert (lists.includes("10.0.1.2", 1), lists.excludes("10.0.1.2", 1)) == (True, True)
    assert lists.missing({("10.0.1.2", 1)}) == []


@pytest.mark.parametrize("is_json", [False, True])
@pytest.mark.parametrize(
    ("state", "said"), [("NORMAL", "be shut down"), ("DECOMMISSIONED", "return to service")]
)
def test_a_name_that_is_lost_never_changes_a_live_datanode(
    tmp_path: Path, names: dict[str, list[str]], is_json: bool, state: str, said: str
) -> None:
    def read():  # type: ignore[no-untyped-def]
        if is_json:
            entry = f'{{"hostName": "dn1", "port": 5, "adminState": "{state}"}}'
            return combined(tmp_path, f'{entry} {{"hostName": "::2", "adminState": "{state}"}}')
        return lists_in(tmp_path, **{"hosts" if state == "NORMAL" else "exclude": "dn1:5 ::2"})

    former = read()
    del names["dn1"]
    objection = former.objection_to(read(), [("::2", 5), ("10.0.0.1", 5)])
    assert f"10.0.0.1:5 would {said}" in objection
    assert "'dn1'" in objection
    assert former.objection_to(read(), [("::2", 5)]) is None
    assert former.objection_to(lists_in(tmp_path, hosts="::2"), [("10.0.0.1", 5)]) is None


def test_a_list_on_a_hanging_mount(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "hosts").write_text("dn1")

    def read(name: str, timeout: str) -> int:
        values = {"dfs.hosts": str(tmp_path / name), "dfs.hosts.timeout": timeout}
        return len(read_host_lists(Configuration.parse([], values)).included)

    assert read("hosts", "600s") == 1
    with pytest.raises(ConfigError, match="No such file"):
        read("none", "600s")
    released = threading.Event()
    monkeypatch.setattr("hdfsd.daemons.namenode.host_files.read_small", lambda _: released.wait())
    with pytest.raises(ConfigError, match=r"not read within dfs\.hosts\.timeout"):
        read("hosts", "10")
    released.set()
