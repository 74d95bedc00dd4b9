"""Mixed pipelines with the settings that test_mixed_daemons.py leaves out: data encryption keys,
the ciphers of SASL instead of AES, and block tokens in protobuf."""

from __future__ import annotations

import pytest

from hdfsd.testing.minicluster.realm import Realm
from tests.interop.clusters import BOTH_KINDS
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.security.secure_cluster import SecureCluster, superuser_variables

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(900)]

BLOCKS, BLOCK_BYTES = 12, 1 << 17
CONTENT = bytes(range(256)) * (BLOCKS * BLOCK_BYTES // 256)
SETTINGS = {
    "dfs.blocksize": str(BLOCK_BYTES),
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.encrypt.data.transfer": "true",
    "dfs.encrypt.data.transfer.cipher.suites": "",
    "dfs.block.access.token.protobuf.enable": "true",
}


def test_both_kinds_accept_the_keys_of_both_namenodes(
    hadoop: Hadoop, realm: Realm, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in superuser_variables(realm).items():
        monkeypatch.setenv(name, value)
    cluster = SecureCluster(hadoop, BOTH_KINDS, realm, SETTINGS)
    cluster.create(tools=None)
    for active in cluster.named("nn"):
        cluster.activate(active)
        for writer, reader in ((HADOOP, HDFSD), (HDFSD, HADOOP)):
            path = f"/{active}-{writer}"
            cluster.shell_of(writer).must("dfs", "-put", "-", path, stdin=CONTENT)
            assert cluster.shell_of(reader).ask("dfs", "-cat", path)[:2] == (0, CONTENT)
    for name in cluster.named("dn"):
        assert len(list(cluster.current(name).rglob("blk_*.meta"))) == 4 * BLOCKS
    assert cluster.refusals_of_datanodes() == []
