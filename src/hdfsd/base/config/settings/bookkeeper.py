"""Data. The settings of a journal in BookKeeper (`bookkeeper://`), with the keys of Hadoop 2."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.config.protection.znode_owners import ZnodeOwners

ENSEMBLE = "dfs.namenode.bookkeeperjournal.ensemble-size"
QUORUM = "dfs.namenode.bookkeeperjournal.quorum-size"
ACK_QUORUM = "dfs.namenode.bookkeeperjournal.ack.quorum-size"
AVAILABLE = "dfs.namenode.bookkeeperjournal.zk.availablebookies"
LOST_AFTER = 4
"""Edits without a quorum are given up after this many time-outs of one bookie."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BookKeeperSettings:
    ensemble_size: int = setting("dfs.namenode.bookkeeperjournal.ensemble-size")
    write_quorum: int = setting("dfs.namenode.bookkeeperjournal.quorum-size")
    ack_quorum: int
    password: str
    entry_bytes: int = setting("dfs.namenode.bookkeeperjournal.output-buffer-size")
    add_ms: int = setting("dfs.namenode.bookkeeperjournal.addEntryTimeoutSec")
    read_ms: int = setting("dfs.namenode.bookkeeperjournal.readEntryTimeoutSec")
    ask_next_ms: int = setting("dfs.namenode.bookkeeperjournal.speculativeReadTimeoutMs")
    session_ms: int = setting("dfs.namenode.bookkeeperjournal.zk.session.timeout")
    ledgers_root: str
    """BookKeeper's own znode, `/ledgers`."""
    owners: ZnodeOwners | None = None

    @property
    def lost_ms(self) -> int:
        """Returns how long edits may wait for a quorum, and changes of metadata for ZooKeeper."""
        return LOST_AFTER * self.add_ms

    @classmethod
    def from_configuration(
        cls, conf: Configuration, owners: ZnodeOwners | None = None
    ) -> BookKeeperSettings:
        """Raises ConfigError for quorums that do not fit into each other."""
        values = keyed_values(cls, conf)
        ensemble_size, write_quorum = values["ensemble_size"], values["write_quorum"]
        if write_quorum > ensemble_size:
            raise conf.bad_value(QUORUM, f"at most {ENSEMBLE}, which is {ensemble_size}")
        ack_quorum = conf.get_int(ACK_QUORUM, write_quorum)
        if not 1 <= ack_quorum <= write_quorum:
            raise conf.bad_value(ACK_QUORUM, f"1 to {QUORUM}, which is {write_quorum}")
        available: str = conf.value(AVAILABLE)
        root, _, name = available.rpartition("/")
        if name != "available" or not root.startswith("/"):
            raise conf.bad_value(AVAILABLE, "the bookies' znode, such as /ledgers/available")
        return cls(
            ack_quorum=ack_quorum,
            password=conf.get("dfs.namenode.bookkeeperjournal.digestPw") or "",
            ledgers_root=root,
            owners=owners,
            **values,
        )
