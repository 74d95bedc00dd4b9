"""Data. The settings of `hdfsd s3`, typed, and checked before it starts."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base import paths
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.config.web_addresses import web_address
from hdfsd.base.ids import Address

USER_KEY = "hdfsd.s3.user"
PRINCIPAL_KEY, KEYTAB_KEY = "hdfsd.s3.kerberos.principal", "hdfsd.s3.keytab.file"


@dataclass(frozen=True, slots=True, kw_only=True)
class S3Settings:
    address: Address
    pages: Address
    """The address of the metrics and logs, whose paths would be buckets at the other one."""
    root: str
    """The directory of the buckets, without a final slash."""
    domains: tuple[str, ...]
    user: str = setting("hdfsd.s3.user")
    requests_max: int = setting("hdfsd.s3.requests.max")
    upload_expiry_ms: int = setting("hdfsd.s3.upload.expiry")
    shutdown_ms: int = setting("hdfsd.s3.shutdown.timeout")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> S3Settings:
        """Raises ConfigError."""
        tls, root = conf.value("hdfsd.s3.ssl.enabled"), str(conf.value(key := "hdfsd.s3.root"))
        if not paths.is_valid_name(root) or paths.is_reserved(root):
            raise conf.bad_value(key, "an absolute path in HDFS, without a scheme")
        own, pages = conf.value("hdfsd.s3.address"), conf.value("hdfsd.s3.http-address")
        return cls(
            address=web_address(own.host, own.port, tls=tls),
            pages=web_address(pages.host, pages.port, tls=tls),
            root=root.rstrip("/"),
            domains=tuple(name.lower() for name in conf.value("hdfsd.s3.domains")),
            **keyed_values(cls, conf),
        )
