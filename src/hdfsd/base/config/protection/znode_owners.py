"""Data. The NameNodes of a secure site that own the znodes of an election or of a journal."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.nameservices import namenodes
from hdfsd.base.config.protection.security import Role

_ACL_KEY = "ha.zookeeper.acl"


@dataclass(frozen=True, slots=True)
class ZnodeOwners:
    node_id: str
    """The NameNode that this process belongs to."""
    principals: Mapping[str, tuple[str, str]]
    """The configured principal and the host of each NameNode, by its id."""
    site_acl: str | None
    """The value of ha.zookeeper.acl, if the site has set it."""

    @classmethod
    def of(cls, conf: Configuration, nameservice: str, node_id: str) -> ZnodeOwners | None:
        """Returns None at a site without Kerberos. Raises ConfigError."""
        if not uses_kerberos(conf):
            return None
        key = Role.NAMENODE.principal_key
        principals = {
            node.node_id: (conf.scoped(nameservice, node.node_id).get(key) or "", node.rpc.host)
            for node in namenodes(conf.scoped("", ""), nameservice)
        }
        is_set = conf.source(_ACL_KEY) != "default"
        return cls(node_id, principals, conf.value(_ACL_KEY) if is_set else None)
