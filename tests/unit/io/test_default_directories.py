"""New default directories last, and those of Hadoop still open."""

from __future__ import annotations

import getpass
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.io import default_directories
from hdfsd.io.default_directories import JOURNAL_KEY, NAMES, lasting_defaults, refuse_two_defaults
from hdfsd.io.site import read_configuration

NAME_KEY = "dfs.namenode.name.dir"


@pytest.fixture
def lasting(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Gives the test its own home and /tmp, and returns the parent of the lasting directories."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.setattr(default_directories, "TEMPORARY", str(tmp_path / "tmp"))
    return tmp_path / ".local/share/hdfsd/dfs"


@pytest.fixture
def hadoops(tmp_path: Path, lasting: Path) -> Path:
    return tmp_path / f"tmp/hadoop-{getpass.getuser()}/dfs"


def formatted(directory: Path, state: str = "current") -> None:
    (directory / state).mkdir(parents=True)
    (directory / state / "VERSION").touch()


def site(**keys: str) -> Configuration:
    return read_configuration(overrides={key.replace("_", "."): v for key, v in keys.items()})


def test_new_directories_are_in_the_home(lasting: Path, hadoops: Path) -> None:
    (hadoops / "name").mkdir(parents=True)
    conf = site()
    assert {key: conf.get(key) for key in NAMES} == {k: f"{lasting}/{n}" for k, n in NAMES.items()}
    assert conf.get("dfs.namenode.edits.dir") == f"{lasting}/name"


@pytest.mark.parametrize("state", ["current", "previous.tmp"])
def test_a_formatted_directory_in_tmp_stays(hadoops: Path, tmp_path: Path, state: str) -> None:
    formatted(hadoops / "name", state)
    formatted(tmp_path / "tmp/hadoop/dfs/journalnode/ns", state)
    assert lasting_defaults(site()).keys() == NAMES.keys() - {NAME_KEY, JOURNAL_KEY}
    assert site().get(NAME_KEY) == f"file:///tmp/hadoop-{getpass.getuser()}/dfs/name"


def test_a_link_in_tmp_is_the_choice_of_the_operator(hadoops: Path, tmp_path: Path) -> None:
    (tmp_path / "tmp").mkdir()
    (tmp_path / "disk").mkdir()
    hadoops.parent.symlink_to(tmp_path / "disk")
    assert lasting_defaults(site()).keys() == {JOURNAL_KEY}


def test_the_values_of_the_site_are_obeyed(lasting: Path) -> None:
    conf = site(hadoop_tmp_dir="/tmp/mine", dfs_datanode_data_dir="/tmp/data")
    assert conf.get(NAME_KEY) == "file:///tmp/mine/dfs/name"
    assert conf.get("dfs.datanode.data.dir") == "/tmp/data"
    assert conf.get(JOURNAL_KEY) == f"{lasting}/journalnode"


def test_the_home_of_a_service_user_counts(lasting: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HADOOP_OPTS", "-Duser.name=hdfs -Duser.home=/var/lib/hdfsd")
    assert site().get(NAME_KEY) == "/var/lib/hdfsd/.local/share/hdfsd/dfs/name"


def test_two_namespaces_need_a_decision(lasting: Path, hadoops: Path) -> None:
    formatted(lasting / "name")
    refuse_two_defaults(site())
    formatted(hadoops / "name")
    with pytest.raises(ConfigError, match=f"{NAME_KEY} is not set, and both {lasting}/name and"):
        refuse_two_defaults(site())
    refuse_two_defaults(site(dfs_namenode_name_dir=f"{hadoops}/name"))
