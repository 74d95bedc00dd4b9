"""Data. The settings of a SecondaryNameNode, typed, and checked before it starts."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    keyed_values,
    required_directories,
    rpc_timeout_ms,
    setting,
)
from hdfsd.base.config.nameservices import (
    LocalHost,
    NameNodeAddresses,
    namenode,
    namenode_ids,
    nameservice_ids,
)
from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.config.web_addresses import web_addresses
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

HTTP_KEY = "dfs.namenode.secondary.http-address"


@dataclass(frozen=True, slots=True, kw_only=True)
class SecondarySettings:
    namenode: NameNodeAddresses
    """The NameNode whose namespace is checkpointed."""
    http: Address
    https: Address | None
    """A second address of the web pages, with TLS."""
    image_dirs: tuple[str, ...]
    edits_dirs: tuple[str, ...]
    merge_failures_max: int = setting("dfs.namenode.checkpoint.max-retries")
    """The process ends when more merges than this have failed in a row."""
    checkpoint: CheckpointSettings
    call_timeout_ms: int
    plain_rules: bool = setting("hdfsd.namenode.plain-rules", optional=True)

    @classmethod
    def from_configuration(cls, conf: Configuration, is_local: LocalHost) -> SecondarySettings:
        """Raises ConfigError in an HA configuration, whose standbys make the checkpoints."""
        nameservice = _nameservice(conf, is_local)
        node_ids = namenode_ids(conf, nameservice)
        if len(node_ids) > 1:
            raise ConfigError(
                "Cannot use SecondaryNameNode in an HA cluster. The Standby Namenode will perform"
                " checkpointing."
            )
        conf = conf.scoped(nameservice, node_ids[0])
        http, https = web_addresses(conf, HTTP_KEY, "dfs.namenode.secondary.https-address")
        return cls(
            http=http,
            https=https,
            namenode=namenode(conf, nameservice, node_ids[0]),
            image_dirs=required_directories(conf, "dfs.namenode.checkpoint.dir"),
            edits_dirs=required_directories(conf, "dfs.namenode.checkpoint.edits.dir"),
            checkpoint=CheckpointSettings.from_configuration(conf),
            call_timeout_ms=rpc_timeout_ms(conf),
            **keyed_values(cls, conf),
        )


def _nameservice(conf: Configuration, is_local: LocalHost) -> str:
    """Returns the nameservice that is configured, or whose SecondaryNameNode has an address of this
    machine (DFSUtil.getSecondaryNameServiceId)."""
    chosen = conf.get("dfs.nameservice.id")
    if chosen is not None:
        return chosen
    known = nameservice_ids(conf)
    if len(known) == 1:
        return known[0]
    own = [
        nameservice
        for nameservice in known
        if (address := conf.get_address(f"{HTTP_KEY}.{nameservice}")) and is_local(address.host)
    ]
    if len(own) != 1:
        found = "several nameservices match" if own else "no nameservice matches"
        raise ConfigError(
            f"{found} this machine: set dfs.nameservice.id, or {HTTP_KEY}.NAMESERVICE for each of"
            f" {', '.join(known)}"
        )
    return own[0]
