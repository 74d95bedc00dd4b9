"""Data. The settings of a CheckpointNode or BackupNode: those of a NameNode at other addresses."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.config.nameservices import (
    WILDCARDS,
    LocalHost,
    NameNodeAddresses,
    namenode_ids,
    nameservice_ids,
)
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import web_addresses
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

ADDRESS = "dfs.namenode.backup.address"
NEVER_ENOUGH = 1.5
"""The threshold that keeps these nodes in safe mode: no DataNode reports its blocks to them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupSettings:
    rpc_bind: Address = setting("dfs.namenode.backup.address")
    service_rpc_bind: Address | None
    http_bind: Address
    https_bind: Address | None
    """A second address of the web pages, with TLS."""
    namenode: NameNodeAddresses
    """The NameNode that this node copies."""
    own: NameNodeSettings
    """All other settings, as a NameNode on this machine would read them."""

    @classmethod
    def from_configuration(
        cls, conf: Configuration, nameservice: str, hostname: str
    ) -> BackupSettings:
        """Reads the settings. `hostname` is the name by which the NameNode reaches this machine if
        the addresses are wildcards."""
        of_namenode = NameNodeSettings.of_namenode(conf, nameservice, "")
        scoped = conf.scoped(nameservice, "")
        values = keyed_values(cls, scoped)

        def reachable(address: Address) -> Address:
            return replace(address, host=hostname) if address.host in WILDCARDS else address

        rpc = values["rpc_bind"]
        plain = "dfs.namenode.backup.http-address"
        # Hadoop has no key of their own for HTTPS: they use the NameNode's port at their own host.
        http, https = (
            address and replace(address, host=scoped.value(plain).host)
            for address in web_addresses(scoped, plain, "dfs.namenode.https-address")
        )
        assert http is not None
        service = scoped.get_address("dfs.namenode.backup.dnrpc-address")
        addresses = replace(
            of_namenode.addresses,
            rpc=reachable(rpc),
            service_rpc=service and reachable(service),
            lifeline_rpc=None,
            http=reachable(http),
        )
        blocks = of_namenode.blocks
        own = replace(
            of_namenode,
            addresses=addresses,
            rpc_bind=rpc,
            service_rpc_bind=service,
            http_bind=http,
            https_bind=https,
            blocks=replace(blocks, safemode=replace(blocks.safemode, threshold=NEVER_ENOUGH)),
        )
        return cls(
            service_rpc_bind=service,
            http_bind=http,
            https_bind=https,
            namenode=of_namenode.addresses,
            own=own,
            **values,
        )


def backup_nameservice(conf: Configuration, is_local: LocalHost) -> str:
    """Returns the nameservice whose NameNode this machine copies: the configured one, the only one,
    or the one with the node's address (DFSUtil.getBackupNameServiceId). Raises ConfigError."""
    chosen = conf.get("dfs.nameservice.id")
    if chosen is not None:
        return chosen
    found = nameservice_ids(conf)
    if len(found) > 1:
        own = {service: conf.get(f"{ADDRESS}.{service}") for service in found}
        found = tuple(
            service
            for service, address in own.items()
            if address is not None and is_local(Address.parse(address).host)
        )
    if len(found) != 1:
        raise ConfigError(
            f"{ADDRESS}.NAMESERVICE names this machine for {len(found)} nameservices: set"
            " dfs.nameservice.id to the one whose NameNode is copied"
        )
    return found[0]


def has_standbys(conf: Configuration, nameservice: str) -> bool:
    return len(namenode_ids(conf, nameservice)) > 1
