"""The shell and fsspec read by short circuit from a secure cluster that `-D` has set up."""

from __future__ import annotations

import random
import ssl
from collections.abc import Iterator

import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.probes import bean_at
from tests.support.real.socket_directory import short_circuit_settings, socket_directory

pytestmark = [pytest.mark.system, pytest.mark.soak]

BLOCK_BYTES = 1 << 20
DATA = random.Random(7).randbytes(2 * BLOCK_BYTES + 1001)


@pytest.fixture(scope="module")
def secure(kerberos: None) -> Iterator[Cluster]:
    with socket_directory() as directory:
        settings = {"dfs.blocksize": BLOCK_BYTES, **short_circuit_settings(directory)}
        with Cluster(journalnodes=1, datanodes=2, secure=True, kms=True, settings=settings) as made:
            yield made
        assert not list(directory.iterdir())


def opened(cluster: Cluster) -> int:
    """Returns the number of replicas that the DataNodes have passed to clients."""
    tls = ssl.create_default_context(cafile=cluster.ca_file)
    query = "Hadoop:name=DataNodeActivity*,*"
    beans = (bean_at(node.http_url, query, tls) for node in cluster.datanodes)
    return sum(bean["BlocksGetLocalPathInfo"] for bean in beans)


def test_files_in_an_encryption_zone(secure: Cluster) -> None:
    secure.fs.mkdir("/zone")
    for words in ("key create k", "crypto -createZone -keyName k -path /zone"):
        output_of(run_hdfsd(*words.split(), env=secure.env))
    secure.fs.pipe_file("/zone/f", DATA)
    before = opened(secure)
    assert run_hdfsd("dfs", "-cat", "/zone/f", env=secure.env).stdout == DATA
    assert secure.fs.cat_file("/zone/f", 777, BLOCK_BYTES + 3) == DATA[777 : BLOCK_BYTES + 3]
    assert opened(secure) == before + 3 + 2


def test_only_the_last_block_of_an_open_file_comes_over_tcp(secure: Cluster) -> None:
    before = opened(secure)
    with secure.fs.open("/open", "wb") as file:
        file.write(DATA)
        file.flush()
        assert secure.fs.cat_file("/open") == DATA
    assert opened(secure) == before + 2
