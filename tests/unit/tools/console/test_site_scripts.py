from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.cli.main import main
from hdfsd.tools.console.site_scripts import adopt_protections, script_variables


@pytest.fixture(autouse=True)
def own_environment(tmp_path: Path) -> Iterator[None]:
    with patch.dict(os.environ, {"HOME": str(tmp_path), "PATH": os.environ["PATH"]}, clear=True):
        yield


@pytest.mark.parametrize(
    ("command", "order"),
    [
        ("zkfc", "hdfs-env.sh init .hadooprc"),
        ("httpfs", "hdfs-env.sh init .hadooprc httpfs-env.sh"),
        ("kms", "init .hadooprc kms-env.sh"),
    ],
)
def test_the_scripts_run_in_hadoops_order(tmp_path: Path, command: str, order: str) -> None:
    first = ("hadoop-env.sh", "shellprofile.d/a.sh", "hadoop-user-functions.sh", ".hadoop-env")
    (tmp_path / "shellprofile.d").mkdir()
    for name in (*first, "hdfs-env.sh", ".hadooprc", "httpfs-env.sh", "kms-env.sh"):
        (tmp_path / name).write_text(f'HADOOP_OPTS+=" {name}"\n')
    (tmp_path / "shellprofile.d/b.sh").write_text(
        "set -e; hadoop_add_profile own; hadoop_add_classpath /lib\n"
        "_own_hadoop_init() { hadoop_add_param HADOOP_OPTS init init; }\n"
        "_own_hadoop_finalize() { hadoop_add_param HADOOP_OPTS init twice; HADOOP_OPTS+=' end'; }\n"
    )
    found = script_variables(str(tmp_path), command)["HADOOP_OPTS"]
    assert found.split() == [*first, *order.split(), "end"]


def test_a_command_in_the_foreground_takes_only_protections(tmp_path: Path) -> None:
    (tmp_path / "arguments").write_text("-Dzookeeper.b=2 -Duser.name=other")
    (tmp_path / "hdfs-env.sh").write_text(
        'HDFS_ZKFC_OPTS="-Duser.home=/ -Dzookeeper.a=it\'s @$HADOOP_CONF_DIR/arguments"\n'
        "HADOOP_LOG_DIR=/logs; JAVA_TOOL_OPTIONS=-Djavax.unexported=1\n"
    )
    before = dict(os.environ)
    adopt_protections(str(tmp_path), "zkfc")
    added = {"HDFS_ZKFC_OPTS": "'-Dzookeeper.a=it'\"'\"'s' -Dzookeeper.b=2"}
    assert os.environ == before | added


def test_a_failing_script_stops_a_command_only_if_it_has_protections(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "hadoop-env.sh").write_text("# -Djava.security.krb5.realm=\nexit 3\n")
    adopt_protections(str(tmp_path), "zkfc")
    assert "hadoop-env.sh ended the shell, with exit code 3" in capsys.readouterr().err
    (tmp_path / "hdfs-env.sh").write_text("HDFS_ZKFC_OPTS=-Dzookeeper.client.secure=true\n")
    assert main(["zkfc", "--config", str(tmp_path), "-formatZK"]) == 1
    assert "hdfs-env.sh can't be read" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("slip", "message"),
    [
        *((one, "unexpected") for one in ("fi", "if true; then", 'A="b', "echo -n 'Using: '\nfi")),
        *((one, "conditional") for one in ("[[ a b ]]", "[[ -f ]]", "[[ a = b")),
        (": <<EOF\n  EOF", "here-document"),
    ],
)
@pytest.mark.parametrize("name", ["hdfs-env.sh", "included.sh"])
def test_a_syntax_error_drops_no_protection(
    tmp_path: Path, name: str, slip: str, message: str
) -> None:
    (tmp_path / "hdfs-env.sh").write_text(f". {tmp_path}/included.sh\ntrue\n")
    (tmp_path / name).write_text(f"{slip}\nHDFS_ZKFC_OPTS=-Dzookeeper.client.secure=true\n")
    with pytest.raises(ConfigError, match=rf"{name}: line \d+: .*{message}"):
        adopt_protections(str(tmp_path), "zkfc")


@pytest.mark.parametrize(
    "slip",
    [
        "eval echo a '(b)'",
        "eval '[[ a ]'",
        "X=`fi`",
        "bash -c fi",
        "(trap fi EXIT)",
        "echo $((1+))",
    ],
)
def test_an_error_that_skips_no_line_is_tolerated(tmp_path: Path, slip: str) -> None:
    (tmp_path / "hdfs-env.sh").write_text(f"{slip}\nHADOOP_PID_DIR=/run\n")
    assert script_variables(str(tmp_path), "zkfc")["HADOOP_PID_DIR"] == "/run"


@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("slip", "message"),
    [
        ("fi", "syntax error"),
        ('if [[ -z "$A" ]; then :; fi', "syntax error"),
        ('[[ -z "$A"]]', "unexpected EOF"),
    ],
)
def test_a_syntax_error_prevents_a_stop_only_if_no_daemon_is_found(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], slip: str, message: str, line_end: str
) -> None:
    def run(mode: str) -> int:
        return main(["--config", str(tmp_path), "--daemon", mode, "zkfc"])

    lines = f"HADOOP_PID_DIR={tmp_path}", "HADOOP_IDENT_STRING=ann", slip, ""
    (tmp_path / "hadoop-env.sh").write_text(line_end.join(lines))
    assert [run("start"), run("stop"), run("status")] == [1, 1, 1]
    assert f"{tmp_path}/hadoop-env.sh: line 3: {message}" in capsys.readouterr().err
    (pid_file := tmp_path / "hadoop-ann-zkfc.pid").touch()
    assert run("stop") == 1
    with subprocess.Popen([sys.executable, "-c", "input()", "zkfc"], stdin=subprocess.PIPE) as zkfc:
        pid_file.write_text(str(zkfc.pid))
        assert [run("status"), run("stop")] == [0, 0]
    assert zkfc.returncode == -signal.SIGTERM


def test_root_runs_no_script_of_another_user(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (script := tmp_path / "hadoop-env.sh").write_text("HADOOP_OPTS=-Djavax.net.ssl.a=1\n")
    os.chown(script, os.getuid() or 4321, -1)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    with pytest.raises(ConfigError, match="root does not run"):
        adopt_protections(str(tmp_path), "prepare")
    script.write_text("HADOOP_OPTS='-Dcom.sun.management.jmxremote -Djava.security.egd=file:/a'\n")
    adopt_protections(str(tmp_path), "prepare")
    assert "jmxremote" not in os.environ.get("HADOOP_OPTS", "")


@pytest.mark.parametrize("line", ["--daemon status namenode", "migrate check"])
def test_no_command_of_root_runs_a_script_of_another_user(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, line: str
) -> None:
    (script := tmp_path / "hadoop-env.sh").write_text(f"touch {tmp_path}/ran\n")
    os.chown(script, os.getuid() or 4321, -1)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    assert main(["--config", str(tmp_path), *line.split()]) != 0
    assert not (tmp_path / "ran").exists()
