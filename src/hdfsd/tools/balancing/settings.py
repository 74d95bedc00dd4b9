"""Data. The settings of the balancer, of the mover, and of the moves that both carry out."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.config.settings.client import ClientSettings


@dataclass(frozen=True, slots=True, kw_only=True)
class MoveSettings:
    node_moves_max: int = setting("dfs.datanode.balance.max.concurrent.moves")
    move_timeout_ms: int = setting("dfs.balancer.block-move.timeout")
    """The time limit of one move; 0 means none."""
    pins_replicas: bool = setting("dfs.datanode.block-pinning.enabled")
    protobuf_tokens: bool = setting("dfs.block.access.token.protobuf.enable")
    heartbeat_ms: int = setting("dfs.heartbeat.interval")
    redundancy_interval_ms: int = setting("dfs.namenode.redundancy.interval.seconds")
    placement: PlacementPolicy
    ec_placement: PlacementPolicy
    moves_max: int
    moved_window_ms: int
    """The time for which a block that was moved stays where it is."""

    @classmethod
    def of_balancer(cls, conf: Configuration) -> MoveSettings:
        return cls._read(
            conf, "dfs.balancer.moverThreads", conf.value("dfs.balancer.movedWinWidth")
        )

    @classmethod
    def of_mover(cls, conf: Configuration) -> MoveSettings:
        """Reads the settings of the mover, which moves only misplaced replicas and so needs no
        window."""
        return cls._read(conf, "dfs.mover.moverThreads", 0)

    @classmethod
    def _read(cls, conf: Configuration, threads_key: str, window_ms: int) -> MoveSettings:
        return cls(
            placement=PlacementPolicy.from_configuration(conf),
            ec_placement=PlacementPolicy.from_configuration(conf, striped=True),
            moves_max=conf.value(threads_key),
            moved_window_ms=window_ms,
            **keyed_values(cls, conf),
        )

    @property
    def report_delay_ms(self) -> int:
        """Returns the usual time until the old replica of a move is deleted and reported so."""
        return 2 * self.heartbeat_ms + self.redundancy_interval_ms


@dataclass(frozen=True, slots=True, kw_only=True)
class BalancerSettings:
    listing_bytes: int = setting("dfs.balancer.getBlocks.size")
    block_bytes_min: int = setting("dfs.balancer.getBlocks.min-block-size")
    hot_block_ms: int = setting("dfs.balancer.getBlocks.hot-time-interval")
    listings_per_s_max: int = setting("dfs.namenode.get-blocks.max-qps")
    """The most calls of getBlocks in a second; 0 or less means no limit."""
    lists_on_active_only: bool = setting("dfs.namenode.get-blocks.check.operation")
    iteration_bytes_max: int = setting("dfs.balancer.max-size-to-move")
    iteration_ms_max: int = setting("dfs.balancer.max-iteration-time")
    """The time after which an iteration starts no more moves; a negative one means never."""
    no_move_ms_max: int = setting("dfs.balancer.max-no-move-interval")
    bytes_per_s: int = setting("dfs.datanode.balance.bandwidthPerSec")
    service_interval_ms: int = setting("dfs.balancer.service.interval")
    service_retries_max: int = setting("dfs.balancer.service.retries.on.exception")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> BalancerSettings:
        return cls(**keyed_values(cls, conf))


@dataclass(frozen=True, slots=True, kw_only=True)
class MoverSettings:
    retries_max: int = setting("dfs.mover.retry.max.attempts")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> MoverSettings:
        return cls(**keyed_values(cls, conf))


def balancer_client(conf: Configuration) -> ClientSettings:
    """Returns the balancer's settings as a client, with its keytab if it has one."""
    if not conf.value("dfs.balancer.keytab.enabled"):
        return ClientSettings.from_configuration(conf)
    return keytab_client(
        conf, "dfs.balancer.kerberos.principal", "dfs.balancer.keytab.file", "dfs.balancer.address"
    )


def mover_client(conf: Configuration) -> ClientSettings:
    """Returns the mover's settings as a client, with its keytab if it has one."""
    if not conf.value("dfs.mover.keytab.enabled"):
        return ClientSettings.from_configuration(conf)
    return keytab_client(
        conf, "dfs.mover.kerberos.principal", "dfs.mover.keytab.file", "dfs.mover.address"
    )


def keytab_client(
    conf: Configuration, principal_key: str, keytab_key: str, address_key: str
) -> ClientSettings:
    """Returns the settings of a client that logs in with a keytab. The host of the address replaces
    `_HOST` in the principal."""
    address = conf.get_address(address_key, 0)
    host = "" if address is None else address.host
    security = SecuritySettings.of_service(conf, principal_key, keytab_key, host)
    return replace(ClientSettings.from_configuration(conf), security=security)
