"""The configuration of `hdfsd httpfs`."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.cli.main import run
from hdfsd.daemons.gateways.httpfs_configuration import cookie_secret, httpfs_configuration


def site(**keys: str) -> str:
    rows = "".join(
        f"<property><name>{name.replace('__', '.')}</name><value>{value}</value></property>"
        for name, value in keys.items()
    )
    return f"<configuration>{rows}</configuration>"


@pytest.fixture
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in ("HTTPFS_HTTP_PORT", "HTTPFS_CONFIG", "HADOOP_CONF_DIR"):
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "core-site.xml").write_text(site(fs__defaultFS="hdfs://c1"))
    (tmp_path / "httpfs-site.xml").write_text(site(httpfs__http__port="1"))
    return tmp_path


def test_one_directory_for_all_files(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    found = httpfs_configuration(["--config", str(directory)])
    assert found.own.get("httpfs.http.port") == "1"
    assert found.cluster.get("fs.defaultFS") == "hdfs://c1"
    monkeypatch.setenv("HTTPFS_CONFIG", str(directory))
    assert httpfs_configuration([]).own.get("httpfs.http.port") == "1"


def test_the_cluster_has_a_directory_of_its_own(directory: Path) -> None:
    other = directory / "other"
    other.mkdir()
    (other / "core-site.xml").write_text(site(fs__defaultFS="hdfs://c2"))
    (directory / "httpfs-site.xml").write_text(site(httpfs__hadoop__config__dir=str(other)))
    found = httpfs_configuration(["--config", str(directory)])
    assert found.cluster.get("fs.defaultFS") == "hdfs://c2"


def test_old_environment_variables_win(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HTTPFS_HTTP_PORT", "2")
    found = httpfs_configuration(["--config", str(directory)]).own
    assert found.get("httpfs.http.port") == "2"
    assert found.place("httpfs.http.port") == "environment variable HTTPFS_HTTP_PORT"


def test_administrators_of_the_gateway(directory: Path) -> None:
    (directory / "httpfs-site.xml").write_text(site(httpfs__http__administrators=" ops"))
    found = httpfs_configuration(["--config", str(directory)]).own
    assert found.get_untrimmed("dfs.cluster.administrators") == " ops"


def test_where_the_secret_is(directory: Path) -> None:
    arguments = ["--config", str(directory)]
    random = cookie_secret(httpfs_configuration(arguments))
    assert len(random) == 32
    assert random != cookie_secret(httpfs_configuration(arguments))
    (directory / "httpfs-signature.secret").write_text("beside")
    assert cookie_secret(httpfs_configuration(arguments)) == b"beside"
    key = "httpfs.authentication.signature.secret.file"
    (directory / "named").write_text("named")
    named = httpfs_configuration([*arguments, "-D", f"{key}={directory / 'named'}"])
    assert cookie_secret(named) == b"named"
    missing = httpfs_configuration([*arguments, "-D", f"{key}=/missing"])
    with pytest.raises(ConfigError, match="=/missing: No such file"):
        cookie_secret(missing)


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["-port", "1"], "httpfs takes no argument '-port'"),
        (["-D", "fs.defaultFS=file:///"], "fs.defaultFS=file:///"),
        (["-D", "httpfs.ssl.enabled=true"], "hadoop.ssl.server.conf=ssl-server.xml: no such file"),
    ],
)
def test_what_it_refuses(
    directory: Path, capsys: pytest.CaptureFixture[str], words: list[str], said: str
) -> None:
    assert run("httpfs", ["--config", str(directory), *words]) == 1
    assert said in capsys.readouterr().err
