"""Daemons refuse directories that their service user could not use."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.cli.main import run
from hdfsd.daemons import service_user
from hdfsd.io.site import read_configuration
from hdfsd.tools.doctor.commands.doctor_machine import this_machine
from hdfsd.tools.doctor.description import Cluster
from hdfsd.tools.doctor.rules.machine_rules import directory_of_another_user

OTHER = {service_user.KEY: "daemon"}


@pytest.mark.parametrize(
    "words",
    [
        "journalnode",
        "datanode",
        "namenode",
        "namenode -format",
        "namenode -backup",
        "secondarynamenode -checkpoint",
    ],
)
def test_no_daemon_creates_a_directory_as_another_user(
    words: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    keys = {
        **OTHER,
        "fs.defaultFS": "hdfs://127.0.0.1:1",
        "hadoop.tmp.dir": tmp_path,
        "dfs.journalnode.edits.dir": tmp_path / "journal",
    }
    command, *options = words.split()
    assert run(command, [*options, *(f"-D{key}={value}" for key, value in keys.items())]) == 1
    assert "runuser -u daemon --" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


def test_a_user_keeps_its_own_data_and_the_doctor_warns(tmp_path: Path) -> None:
    (tmp_path / "current").mkdir()
    conf = read_configuration(overrides={**OTHER, "dfs.datanode.data.dir": str(tmp_path)})
    service_user.require_service_user(conf, [str(tmp_path)])
    (finding,) = directory_of_another_user(Cluster(conf, machine=this_machine(conf, 60)))
    assert f"belongs to {service_user.user_name(os.geteuid())}" in finding.problem


def test_a_unit_names_the_user_only_for_its_own_configuration(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    unit = tmp_path / "hdfsd@.service"
    unit.write_text(f"[Service]\nUser=daemon\nEnvironment=HADOOP_CONF_DIR={tmp_path}\n")
    monkeypatch.setattr(service_user, "UNIT", unit)
    new = [str(tmp_path / "new")]
    with pytest.raises(ConfigError, match="the service runs as daemon"):
        service_user.require_service_user(read_configuration(str(tmp_path)), new)
    service_user.require_service_user(read_configuration(str(tmp_path.parent)), new)
    own = {service_user.KEY: str(os.geteuid())}
    service_user.require_service_user(read_configuration(str(tmp_path), overrides=own), new)
