from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.znode_owners import ZnodeOwners

SITE = {
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.namenode.rpc-address.ns.a": "one:8020",
    "dfs.namenode.rpc-address.ns.b": "two:8020",
    "dfs.namenode.kerberos.principal": "nn/_HOST@R",
    "dfs.namenode.kerberos.principal.ns.a": "first@R",
}


def test_the_owners_are_the_namenodes_of_a_secure_site() -> None:
    conf = Configuration.parse([], SITE).scoped("ns", "a")
    assert ZnodeOwners.of(conf, "ns", "a") is None
    secure = conf.with_overrides({"hadoop.security.authentication": "kerberos"})
    principals = {"a": ("first@R", "one"), "b": ("nn/_HOST@R", "two")}
    assert ZnodeOwners.of(secure, "ns", "a") == ZnodeOwners("a", principals, None)
    chosen = secure.with_overrides({"ha.zookeeper.acl": "world:anyone:rwcda"})
    assert ZnodeOwners.of(chosen, "ns", "a") == ZnodeOwners("a", principals, "world:anyone:rwcda")
