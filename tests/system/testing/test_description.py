"""The output of `hdfsd cluster up --json` is all that a client needs."""

from __future__ import annotations

import json
import os
import ssl
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path

import pytest

from hdfsd.testing.injection.records import CLIENT_SETTINGS
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import defined
from tests.support.real.mini_cluster import PATIENT, SMALL
from tests.support.real.processes import Processes

pytestmark = pytest.mark.system

UP = ("cluster", "up", "--json", *SMALL, *defined(PATIENT))
(EXCLUSION_KEY,) = CLIENT_SETTINGS


def test_faults_bring_the_settings_of_tests_for_one_start(tmp_path: Path) -> None:
    def exclusion_with(*options: str) -> str | None:
        output = output_of(run_hdfsd(*UP, f"--owner={os.getpid()}", *options, cwd=tmp_path))
        output_of(run_hdfsd("cluster", "down", cwd=tmp_path))
        assert output_of(run_hdfsd("cluster", "env", "--json", cwd=tmp_path)) == output
        return json.loads(output)["settings"].get(EXCLUSION_KEY)

    assert exclusion_with("--faults") == "500"
    assert exclusion_with() is None
    assert exclusion_with("--faults", f"-D{EXCLUSION_KEY}=7") == "7"


def test_a_misspelt_key_is_reported_beside_the_json(tmp_path: Path) -> None:
    done = run_hdfsd(*UP, f"--owner={os.getpid()}", "-Ddfs.blocksiz=1m", "-Dmy.key=1", cwd=tmp_path)
    output_of(run_hdfsd("cluster", "down", cwd=tmp_path))
    assert json.loads(output_of(done))["settings"]["my.key"] == "1"
    assert b"did you mean dfs.blocksize?" in done.stderr
    assert b"my.key" not in done.stderr


@pytest.mark.usefixtures("kerberos")
@pytest.mark.soak
def test_a_secure_cluster_in_the_foreground(processes: Processes, tmp_path: Path) -> None:
    options = ("--foreground", "--secure", "--advertise=localhost", f"--dir={tmp_path}/cluster")
    up = processes.hdfsd("up", *UP, *options, env={"HADOOP_USER_NAME": "other"}, stdout=True)
    found = json.loads(up.read_line())
    security = found["security"]
    assert found["unset"] == ["HADOOP_USER_NAME"]
    assert output_of(run_hdfsd("dfs", "-stat", "%u", ".", env=found["env"])) == "hdfs\n"

    tickets = security["users"]["bob"]["ticket_cache"]
    bob = {"KRB5_CONFIG": security["krb5_conf"], "KRB5CCNAME": tickets}
    own = run_hdfsd("dfs", *defined(found["settings"]), "-stat", "%u", ".", env=bob)
    assert output_of(own) == "bob\n"

    (address,) = (one["http"] for one in found["remote"]["daemons"] if one["id"] == "nn1")
    assert address.startswith("localhost:")
    trust = ssl.create_default_context(cafile=security["ca_file"])
    with closing(HTTPSConnection(address, context=trust)) as connection:
        connection.request("GET", "/webhdfs/v1/?op=LISTSTATUS")
        with connection.getresponse() as response:
            assert response.status == 401
    assert up.stop() == 0
