from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.protocol.security.kerberos.peers import takeover_peers

SITE = {
    "hadoop.security.authentication": "kerberos",
    "dfs.namenode.kerberos.principal": "nn/_HOST@R",
    "dfs.journalnode.kerberos.principal": "jn/_HOST@R",
    "hadoop.security.key.provider.path": "kms://https@k:9600/kms",
    "dfs.nameservices": "ns,broken",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.ha.namenodes.broken": "c,d",
    "dfs.namenode.rpc-address.ns.a": "a:1",
    "dfs.namenode.rpc-address.ns.b": "b:1",
    "dfs.namenode.shared.edits.dir.ns": "qjournal://j:3/ns",
}


@pytest.mark.parametrize(
    ("role", "expected"),
    [
        (Role.NAMENODE, "HTTP/a HTTP/b HTTP/j HTTP/k jn/j@R nn/a@R nn/b@R"),
        (Role.JOURNALNODE, "HTTP/j jn/j@R"),
        (Role.DATANODE, "nn/a@R nn/b@R"),
    ],
)
def test_each_daemon_has_its_peers(role: Role, expected: str) -> None:
    conf = Configuration.parse([], SITE)
    peers = takeover_peers(conf, SecuritySettings.from_configuration(conf), role)
    assert sorted(str(name.on_host(host)) for name, host in peers) == expected.split()
