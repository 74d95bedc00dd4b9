"""Typical configuration directories and command lines."""

from __future__ import annotations

import os
import pwd
from pathlib import Path

import pytest

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError
from hdfsd.io.java_properties import java_properties
from hdfsd.io.site import configuration_of, generic_options, read_configuration
from tests.support.site_files import (
    SITE_FILES,
    TOLERATED,
    XINCLUDE,
    including,
    row,
    site,
    write_site,
)

ALL = SITE_FILES | TOLERATED


@pytest.mark.parametrize("name", ALL)
def test_a_site_file(tmp_path: Path, name: str) -> None:
    content, expected = ALL[name]
    conf = read_configuration(str(write_site(tmp_path, content)))
    assert {key: conf.get(key) for key in expected} == {k: v or None for k, v in expected.items()}


def test_properties_of_java(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", "/elsewhere")
    monkeypatch.setenv("USER", "somebody")
    monkeypatch.chdir(tmp_path)
    conf = read_configuration(str(write_site(tmp_path, SITE_FILES["properties of Java"][0])))
    user = pwd.getpwuid(os.getuid())
    assert conf.get("a") == f"{user.pw_dir}/x:/tmp"
    assert conf.get("b") == str(tmp_path)
    assert conf.get("d") == f"hadoop-{user.pw_name}"
    assert conf.get("dfs.namenode.name.dir") == f"file://{user.pw_dir}/hdfs/dfs/name"


def test_what_hadoops_start_scripts_set() -> None:
    found = java_properties(
        {"HADOOP_HOME": "/opt/h", "HADOOP_OPTS": "-Xmx1g -Ddata.root='/a b' -Djava.io.tmpdir=/t"}
    )
    assert found["hadoop.home.dir"] == "/opt/h"
    assert found["hadoop.log.dir"] == "/opt/h/logs"
    assert (found["data.root"], found["java.io.tmpdir"]) == ("/a b", "/t")
    assert "hadoop.log.dir" not in java_properties({"HADOOP_OPTS": "-Dx='"})


def test_a_user_without_a_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "getuid", lambda: 4_000_000_000)
    found = java_properties({"HOME": "/home/x"})
    assert (found["user.name"], found["user.home"]) == ("4000000000", "/home/x")


INCLUDES = [
    ("none.xml", "no such file, and no <xi:fallback>"),
    ("http://example.org/x.xml", "only local files can be included"),
    ("hdfs-site.xml", "the file includes itself"),
    ("sub", "can't be read: Is a directory"),
]


@pytest.mark.parametrize(("href", "cause"), INCLUDES)
def test_an_include_that_fails(tmp_path: Path, href: str, cause: str) -> None:
    write_site(tmp_path, site("\n", including(href), attributes=XINCLUDE))
    with pytest.raises(ConfigError, match=rf"hdfs-site\.xml:3: xi:include of '{href}': .*{cause}"):
        read_configuration(str(tmp_path))


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        (["--config", "none"], "--config=none: no such directory"),
        (["--config", "file"], "--config=file: not a directory"),
        (["--config", "."], "core-site.xml: can't be read: Is a directory"),
    ],
)
def test_what_is_not_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options: list[str], cause: str
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "file").touch()
    (tmp_path / "core-site.xml").mkdir()
    with pytest.raises(ConfigError, match=cause):
        configuration_of(options)


def test_options_that_say_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.chdir(tmp_path)
    conf, words = configuration_of(["-D", "key", "-conf", "none.xml", "-D", "other=1", "-ls"])
    assert (conf.get_raw("key"), conf.get_raw("other"), words) == (None, "1", ["-ls"])
    assert caplog.messages == [
        "-D key has no effect: write -D key=value",
        "-conf none.xml has no effect: there is no such file",
    ]


def test_an_include_by_its_address(tmp_path: Path) -> None:
    write_site(tmp_path, site(including(f"{tmp_path.as_uri()}/part.xml"), attributes=XINCLUDE))
    assert read_configuration(str(tmp_path)).get("part") == "1"


OPTIONS = [
    (["-D", "k=v", "x"], {"k": "v"}, ["x"]),
    (["-Dk=a=b", "x"], {"k": "a=b"}, ["x"]),
    (["-D=k=v", "--D", " j = w"], {"k": "v", "j": " w"}, []),
    (["-fs", "h:8020", "-ls"], {"fs.defaultFS": "hdfs://h:8020"}, ["-ls"]),
    (["-fs=local"], {"fs.defaultFS": "file:///"}, []),
    (["-ls", "-D", "k=v"], {}, ["-ls", "-D", "k=v"]),
    (["-Dk", "v"], {}, ["-Dk", "v"]),
]


@pytest.mark.parametrize(("words", "overrides", "rest"), OPTIONS)
def test_generic_options(words: list[str], overrides: dict[str, str], rest: list[str]) -> None:
    found = generic_options(words)
    assert (found.overrides, found.rest) == (overrides, rest)


def test_daemons_take_generic_options_behind_their_own() -> None:
    conf, rest = configuration_of(["-format", "-D", "k=v", "-force"], anywhere=True)
    assert (conf.get("k"), rest) == ("v", ["-format", "-force"])


def test_a_directory_is_never_named_like_a_variable(tmp_path: Path) -> None:
    write_site(tmp_path, site("\n", row("dfs.namenode.name.dir", "${data.root}/names")))
    conf = read_configuration(str(tmp_path), overrides={"fs.defaultFS": "hdfs://localhost"})
    with pytest.raises(ConfigError, match=r"hdfs-site\.xml:3\): .*\$\{data\.root\} has no value"):
        NameNodeSettings.from_configuration(conf, lambda _: True)
