import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.metadata_scan import MetadataScanSettings
from hdfsd.base.errors import ConfigError


def settings(name: str, value: str) -> MetadataScanSettings:
    conf = Configuration.parse([], {f"hdfsd.metadata.scan.{name}": value})
    return MetadataScanSettings.from_configuration(conf)


def test_only_the_period_turns_scans_off() -> None:
    assert settings("period", "0") == MetadataScanSettings(period_ms=0, bytes_per_s=1 << 20)
    with pytest.raises(ConfigError, match="at least 1"):
        settings("bytes-per-second", "0")
