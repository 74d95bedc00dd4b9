"""How a process finds its delegation tokens, and under which name it then calls."""

from __future__ import annotations

import stat
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.config.shared_names import FoundHost
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.base.tokens import DelegationTokenIdentifier, Token
from hdfsd.io.security.held_tokens import write_token_file
from hdfsd.io.security.login import RealLogin
from hdfsd.protocol.security.tokens.encoding import HDFS_KIND, to_url_string, write_identifier
from hdfsd.protocol.security.tokens.token_files import token_file

KEYS = {
    "fs.defaultFS": "hdfs://ns",
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.namenode.rpc-address.ns.a": "127.0.0.1:1",
    "dfs.namenode.rpc-address.ns.b": "127.0.0.1:2",
}
SECOND = Address("127.0.0.1", 2)


def token(owner: str, service: str = "ha-hdfs:ns", kind: str = HDFS_KIND) -> Token:
    identifier = DelegationTokenIdentifier(owner, "", "", 0, 0, 1, 1)
    return Token(write_identifier(identifier), b"password", kind, service)


def saved(path: Path, *tokens: Token) -> str:
    write_token_file(str(path), token_file({str(n): one for n, one in enumerate(tokens)}))
    return str(path)


def login(keys: dict[str, str] | None = None) -> RealLogin:
    conf = Configuration.parse([], KEYS | (keys or {}))
    return RealLogin(SecuritySettings.from_configuration(conf))


@pytest.fixture(autouse=True)
def _own_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HADOOP_USER_NAME", "me")


def test_each_source_overrides_the_earlier_ones(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert (login().user, login().token_for(SECOND)) == ("me", None)
    monkeypatch.setenv("HADOOP_OPTS", f"-Dhadoop.token.files={saved(tmp_path / 'a', token('a'))}")
    assert login().user == "a"
    keys = {"hadoop.token.files": saved(tmp_path / "b", token("b"))}
    assert login(keys).user == "b"
    files = f"{tmp_path / 'missing'}, {saved(tmp_path / 'c', token('c'))}"
    monkeypatch.setenv("HADOOP_TOKEN_FILE_LOCATION", files)
    assert login(keys).user == "c"
    keys["hadoop.tokens"] = to_url_string(token("d"))
    assert login(keys).user == "d"
    monkeypatch.setenv("HADOOP_TOKEN", to_url_string(token("e")))
    assert login(keys).token_for(SECOND) == token("e")


def test_a_token_goes_only_to_its_own_service(tmp_path: Path) -> None:
    by_ip, by_name = token("ip", "127.0.0.1:8020"), token("name", "localhost:8021")
    web = token("web", "127.0.0.1:2", "WEBHDFS delegation")
    other = token("other", "ha-hdfs:other")
    holder = login({"hadoop.token.files": saved(tmp_path / "t", by_ip, by_name, web, other)})
    assert holder.token_for(Address("localhost", 8020)) == by_ip
    assert holder.token_for(Address("LocalHost", 8021)) == by_name
    assert holder.token_for(SECOND) is None
    assert holder.find_token(web.kind, "ha-webhdfs:ns", *holder.token_services(SECOND)) == web
    assert holder.user == "me"


def test_a_replaced_file_is_read_again(tmp_path: Path) -> None:
    path = tmp_path / "t"
    holder = login({"hadoop.token.files": saved(path, token("old"))})
    assert holder.user == "old"
    path.write_bytes(b"HDTS")
    assert holder.user == "old"
    saved(path, token("new"))
    assert holder.user == "new"


def test_bad_sources_are_named_but_not_quoted(tmp_path: Path) -> None:
    (tmp_path / "t").write_text("secret")
    with pytest.raises(ConfigError, match=f"^Exception reading {tmp_path}/t: Bad header"):
        login({"hadoop.token.files": str(tmp_path / "t")}).token_for(SECOND)
    with pytest.raises(ConfigError, match=r"^HADOOP_TOKEN or hadoop\.tokens: (?!.*secret)"):
        login({"hadoop.tokens": "secret"}).token_for(SECOND)


def test_only_clients_take_tokens_and_a_proxy_user_from_the_environment(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("HADOOP_PROXY_USER", "bob")
    assert (login().user, login().real_user) == ("bob", "me")
    monkeypatch.setenv("HADOOP_TOKEN", to_url_string(token("alice")))
    daemon = RealLogin(SecuritySettings.of_service(Configuration.parse([], KEYS), "", "", ""))
    assert (daemon.user, daemon.real_user, daemon.token_for(SECOND)) == ("me", None, None)


def test_a_written_file_is_private_and_has_no_stale_checksum(tmp_path: Path) -> None:
    for name in ("t", ".t.crc"):
        (tmp_path / name).touch(0o644)
    (tmp_path / "link").symlink_to("t")
    write_token_file(str(tmp_path / "link"), b"new")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["link", "t"]
    assert stat.S_IMODE((tmp_path / "t").stat().st_mode) == 0o600
    assert (tmp_path / "t").read_bytes() == b"new"


def test_the_token_of_a_nameservice_goes_to_each_host_behind_its_name(tmp_path: Path) -> None:
    keys = {"dfs.namenode.rpc-address.ns.b": "all:2"}
    holder = login(keys | {"hadoop.token.files": saved(tmp_path / "t", token("a"))})
    assert holder.token_for(FoundHost("127.0.0.9", 2, "all")) == token("a")
    assert holder.token_for(FoundHost("127.0.0.9", 2, "another")) is None
