"""Data. The settings of the data ports of DataNodes, and of their domain sockets."""

from __future__ import annotations

import math
from dataclasses import dataclass
from enum import Enum, auto

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    default_of,
    is_accepted,
    keyed_values,
    setting,
    uses_kerberos,
)
from hdfsd.base.config.protection.security import Protection, protection_levels
from hdfsd.base.config.web_addresses import POLICY_KEY, TlsAddress
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

PROTECTION_KEY = "dfs.data.transfer.protection"
ENCRYPT_KEY = "dfs.encrypt.data.transfer"
SUITES_KEY = "dfs.encrypt.data.transfer.cipher.suites"
AES_SUITE = "AES/CTR/NoPadding"
SOCKET_PATH_KEY = "dfs.domain.socket.path"
STEP_BYTES_MAX = 64 << 20
PRIVILEGED_PORTS = range(1, 1024)
PER_NODE_MS = 5_000
"""The time added to a timeout for each node further down the pipeline, so that the neighbour of a
silent node is the first to notice (Hadoop's READ_TIMEOUT_EXTENSION and WRITE_TIMEOUT_EXTENSION)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DomainSocketSettings:
    """The socket by which clients reach a DataNode on their machine. The defaults mean none."""

    path: str = ""
    short_circuit: bool = False
    """Whether descriptors of replicas are passed over the socket."""
    data_traffic: bool = False
    """Whether Java clients read over the socket when they get no descriptors."""
    skips_checksums: bool = False
    disable_ms: int = 0
    """How long a client avoids a socket that has failed."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> DomainSocketSettings:
        return cls(
            path=conf.value(SOCKET_PATH_KEY) or "",
            short_circuit=conf.value("dfs.client.read.shortcircuit"),
            data_traffic=conf.value("dfs.client.domain.socket.data.traffic"),
            skips_checksums=conf.value("dfs.client.read.shortcircuit.skip.checksum"),
            disable_ms=conf.value("dfs.domain.socket.disable.interval.seconds"),
        )

    def path_of(self, port: int) -> str:
        """Returns the socket of the DataNode with this data port."""
        return self.path.replace("_PORT", str(port))


class Handshake(Enum):
    """The secret with which a connection to a data port authenticates."""

    NONE = auto()
    BLOCK_TOKEN = auto()
    ENCRYPTION_KEY = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class DataPortSecurity:
    """The settings of a client or a DataNode. The defaults mean no security."""

    levels: tuple[Protection, ...] = ()
    """The levels of a handshake with a block token. There is no such handshake without Kerberos."""
    encrypts: bool = False
    """Whether a DataNode requires data encryption keys. Clients ask the NameNode instead."""
    aes_key_bytes: int = 0
    """The length of the AES keys that a DataNode makes, or 0 if it does not offer AES."""
    handshake_ms: int = default_of("hdfsd.security.handshake.timeout")
    proves_data_port: bool = False
    """Whether a DataNode must prove to clients that its data port is its own."""
    proves_web_port: bool = False

    @classmethod
    def of_client(cls, conf: Configuration) -> DataPortSecurity:
        """Reads the settings of a client. Raises ConfigError."""
        return cls(levels=protection_levels(conf, PROTECTION_KEY)) if uses_kerberos(conf) else cls()

    @classmethod
    def of_datanode(cls, conf: Configuration) -> DataPortSecurity:
        """Reads the settings of a DataNode. Raises ConfigError."""
        levels = cls.of_client(conf).levels
        encrypts = conf.get_bool(ENCRYPT_KEY) and not is_accepted(conf, ENCRYPT_KEY)
        proves_ports = uses_kerberos(conf) and not conf.value("ignore.secure.ports.for.testing")
        return cls(
            levels=levels,
            encrypts=encrypts,
            aes_key_bytes=_aes_key_bytes(conf) if encrypts or Protection.PRIVACY in levels else 0,
            handshake_ms=conf.value("hdfsd.security.handshake.timeout"),
            proves_data_port=proves_ports and not is_accepted(conf, PROTECTION_KEY),
            proves_web_port=proves_ports,
        )

    def handshake_at(self, port: int) -> Handshake:
        """Returns the handshake of a DataNode's data port (SaslDataTransferServer.receive)."""
        if self.encrypts:
            return Handshake.ENCRYPTION_KEY
        if self.levels and port not in PRIVILEGED_PORTS:
            return Handshake.BLOCK_TOKEN
        return Handshake.NONE

    def check_ports(self, data: Address, web: Address | None) -> None:
        """Raises ConfigError if an ordinary user of the machine could take the place of a secure
        DataNode (DataNode.checkSecureConfig). The addresses are those that the process listens on;
        `web` has TLS only with HTTPS_ONLY, and is None if it could not be bound."""
        cures = []
        if self.proves_data_port and not self.levels and data.port not in PRIVILEGED_PORTS:
            cures.append(f"set {PROTECTION_KEY}, or give dfs.datanode.address a port below 1024")
        is_web_safe = web and (isinstance(web, TlsAddress) or web.port in PRIVILEGED_PORTS)
        if self.proves_web_port and not is_web_safe:
            cures.append(
                f"set {POLICY_KEY}=HTTPS_ONLY, or give dfs.datanode.http.address a port below 1024"
                if web
                else "make the address of its web server available"
            )
        if cures:
            raise ConfigError(
                f"Cannot start secure DataNode due to incorrect config: {'; and '.join(cures)}"
            )


def _aes_key_bytes(conf: Configuration) -> int:
    suites = {suite.casefold() for suite in conf.get_list(SUITES_KEY)}
    if not suites:
        return 0
    if suites != {AES_SUITE.casefold()}:
        raise conf.bad_value(SUITES_KEY, AES_SUITE)
    key = "dfs.encrypt.data.transfer.cipher.key.bitlength"
    bits: int = conf.value(key)
    if bits not in (128, 192, 256):
        raise conf.bad_value(key, "128, 192 or 256")
    return bits // 8


@dataclass(frozen=True, slots=True, kw_only=True)
class LimitSettings:
    """The limits that all transfers of a DataNode share. A bandwidth of 0 means no limit."""

    moves_max: int = setting("dfs.datanode.balance.max.concurrent.moves")
    read_bytes_per_s: int = 0
    write_bytes_per_s: int = 0
    transfer_bytes_per_s: int = 0
    reconstruction_read_bytes_per_s: int = 0
    reconstruction_write_bytes_per_s: int = 0

    @classmethod
    def from_configuration(cls, conf: Configuration) -> LimitSettings:
        return cls(
            **keyed_values(cls, conf),
            read_bytes_per_s=conf.value("dfs.datanode.data.read.bandwidthPerSec"),
            write_bytes_per_s=conf.value("dfs.datanode.data.write.bandwidthPerSec"),
            transfer_bytes_per_s=conf.value("dfs.datanode.data.transfer.bandwidthPerSec"),
            reconstruction_read_bytes_per_s=conf.value(
                "dfs.datanode.ec.reconstruct.read.bandwidthPerSec"
            ),
            reconstruction_write_bytes_per_s=conf.value(
                "dfs.datanode.ec.reconstruct.write.bandwidthPerSec"
            ),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class ErasureSettings:
    """The settings with which a DataNode decodes the units of block groups."""

    threads: int = setting("dfs.datanode.ec.reconstruction.threads", optional=True)
    step_bytes: int = setting(
        "dfs.datanode.ec.reconstruction.stripedread.buffer.size", unset=1 << 20
    )
    read_ms: int = setting(
        "dfs.datanode.ec.reconstruction.stripedread.timeout.millis", optional=True
    )
    verifies: bool = setting("dfs.datanode.ec.reconstruction.validation", unset=True)
    xmits_weight: float = setting("dfs.datanode.ec.reconstruction.xmits.weight", optional=True)
    checksum_ms: int = setting("dfs.checksum.ec.socket-timeout", optional=True)

    @classmethod
    def from_configuration(cls, conf: Configuration) -> ErasureSettings:
        settings = cls(**keyed_values(cls, conf))
        if settings.step_bytes > STEP_BYTES_MAX:
            key = "dfs.datanode.ec.reconstruction.stripedread.buffer.size"
            raise conf.bad_value(key, f"at most {STEP_BYTES_MAX}")
        if not math.isfinite(settings.xmits_weight):
            raise conf.bad_value("dfs.datanode.ec.reconstruction.xmits.weight", "a finite number")
        return settings
