"""Data. How often and how fast NameNodes and JournalNodes verify their stored files (R7)."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting


@dataclass(frozen=True, slots=True, kw_only=True)
class MetadataScanSettings:
    period_ms: int = setting("hdfsd.metadata.scan.period")
    """The pause between two scans. With 0, nothing is scanned."""
    bytes_per_s: int = setting("hdfsd.metadata.scan.bytes-per-second")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> MetadataScanSettings:
        return cls(**keyed_values(cls, conf))
