"""Settings in environment variables, and their place among files and options."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.io.site import configuration_of, policy_of, read_configuration, resource
from hdfsd.io.site_variables import site_variables


@pytest.mark.parametrize(
    "start", ["CORE-SITE.XML_", "core-site.xml_", "CORE-SITE_XML.", "CORE-SITE.XML!xml_"]
)
def test_the_forms_of_a_name(start: str) -> None:
    (found,) = site_variables({f"{start}fs.defaultFS_x": '"a"', "PATH": "/", "MY_XML_FILE": "f"})
    assert (found.file, found.key, found.value) == ("core-site.xml", "fs.defaultFS_x", "a")


@pytest.mark.parametrize("value", ["a&b<c>]]>", " groups", 'say "x"', "é\nb", '"'])
def test_a_value_stays_as_it_is(value: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HDFS-SITE.XML_k<", value)
    assert read_configuration().get_untrimmed("k<") == value


def test_variables_follow_the_files_of_the_default_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "core-site.xml").write_text(
        "<configuration><property name='a' value='file'/><property name='b' value='file'/>"
        "<property name='c' value='file' final='true'/></configuration>"
    )
    (tmp_path / "other").mkdir()
    monkeypatch.setenv("HADOOP_CONF_DIR", str(tmp_path))
    for key in "bcd":
        monkeypatch.setenv(f"CORE-SITE.XML_{key}", "variable")
    conf, _ = configuration_of(["-Dd=option"])
    assert [conf.get(key) for key in "abcd"] == ["file", "variable", "file", "option"]
    assert read_configuration(str(tmp_path / "other")).get("b") is None


def test_each_file_gets_its_own_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("HADOOP-POLICY.XML_a", "SSL-SERVER.XML_b", "YARN-SITE.XML_c"):
        monkeypatch.setenv(name, "set")
    conf = read_configuration()
    assert [conf.get(key) for key in "abc"] == [None, None, None]
    assert policy_of([]).get("a") == "set"
    assert (server := resource(conf, "ssl-server.xml")) is not None
    assert server.get("b") == "set"
    assert resource(conf, "ssl-client.xml") is None


@pytest.mark.parametrize("value", ["many", "\x01", "\udcff"])
def test_an_error_names_the_variable(value: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HDFS-SITE.XML_dfs.replication", value)
    with pytest.raises(ConfigError, match=r"HDFS-SITE\.XML_dfs\.replication"):
        read_configuration().get_int("dfs.replication")


@pytest.mark.parametrize(
    ("name", "key"),
    [
        ("HDFS_SITE_XML_dfs.replication", "dfs.replication"),
        ("HDFS-SITE.XML_DFS.REPLICATION", "dfs.replication"),
        ("CORE_SITE_XML_FS_DEFAULTFS", "fs.defaultFS"),
        ("hdfs_site_xml_dfs_namenode_rpc___address", "dfs.namenode.rpc-address"),
    ],
)
def test_a_known_key_in_the_spelling_of_a_shell(
    name: str, key: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv(name, "2")
    assert (read_configuration().get(key), caplog.text) == ("2", "")


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("HDFS_SITE_XML_DFS_HA_NAMENODES_NS", "write the key with its dots"),
        ("HDFS_CONF_dfs_replication", "name the variable HDFS-SITE.XML_dfs.replication"),
        ("CORE-SITE_fs.defaultFS", "name the variable CORE-SITE.XML_fs.defaultFS"),
        ("CORE-SITE.XML_fs.viewfs.mountTable.t.link./a", "fs.viewfs.mounttable. in lower case"),
    ],
)
def test_a_setting_without_effect_is_named_once(
    name: str, advice: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv(name, "2")
    monkeypatch.setenv("HDFS_CONF_DIR", "/etc")
    read_configuration()
    read_configuration()
    (message,) = caplog.messages
    assert name in message
    assert advice in message
