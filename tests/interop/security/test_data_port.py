"""Java's client and hdfs-native write and read several blocks with each protection of the data
port, and so does our client with their files."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from hdfsd.base.config.replicas.data_port import (
    AES_SUITE,
    ENCRYPT_KEY,
    PROTECTION_KEY,
    SUITES_KEY,
)
from hdfsd.testing import Cluster
from tests.interop.hadoop import Hadoop
from tests.interop.hdfs_clients.other_clients import OtherClient, ask_all, directory_of
from tests.support.real.mini_cluster import PATIENT
from tests.support.waiting import PATIENCE_S

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.usefixtures("kerberos")]

KINDS = ("java", "hdfs_native")
CONTENT = random.Random(1).randbytes(700_001).hex()
KEYS = {"dfs.block.access.token.enable": "true", ENCRYPT_KEY: "true"}
"""The settings of encrypted transfers without Kerberos."""
PRIVACY = {PROTECTION_KEY: "privacy"}
PROTECTIONS = {
    "authentication": {PROTECTION_KEY: "authentication"},
    "integrity": {PROTECTION_KEY: "integrity", "dfs.block.access.token.protobuf.enable": "true"},
    "3des": PRIVACY | {SUITES_KEY: ""},
    "aes-256": PRIVACY | {f"{ENCRYPT_KEY}.cipher.key.bitlength": "256"},
    "keys-3des": KEYS,
    "keys-rc4": KEYS | {f"{ENCRYPT_KEY}.algorithm": "rc4"},
    "keys-aes": KEYS | {SUITES_KEY: AES_SUITE},
}


@pytest.mark.parametrize("name", PROTECTIONS)
def test_other_clients_write_and_read(name: str, hadoop: Hadoop, tmp_path: Path) -> None:
    secure = PROTECTION_KEY in PROTECTIONS[name]
    with Cluster(
        secure=secure,
        protection="authentication" if secure else None,
        journalnodes=1,
        datanodes=2,
        settings={**PATIENT, "dfs.blocksize": 1 << 20, **PROTECTIONS[name]},
        directory=tmp_path / "cluster",
        timeout=PATIENCE_S,
    ) as cluster:
        clients = [OtherClient(kind, hadoop, cluster.env) for kind in KINDS]
        assert ask_all(clients, "connect") == dict.fromkeys(KINDS, "ok")
        assert ask_all(clients, f"write file {CONTENT}") == dict.fromkeys(KINDS, "ok")
        for kind, answer in ask_all(clients, "read file").items():
            is_equal = answer == f"ok {CONTENT}"
            assert is_equal, f"{kind}: {answer[:300]}"
            assert cluster.fs.cat_file(f"{directory_of(kind)}/file") == CONTENT.encode()
            assert len(cluster.holders(f"{directory_of(kind)}/file")) == 2
