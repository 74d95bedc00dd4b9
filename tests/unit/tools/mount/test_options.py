"""The options of a mount."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.tools.mount.options import MountOptions


def test_the_options_of_a_line_in_fstab() -> None:
    line = "rw,_netdev,x-systemd.requires=a,conf=/c,cache=500ms,dfs.replication=2,dev,suid"
    assert MountOptions.parse([line, "ro,timeout=5,rewrite_limit=1K,lazy_sync"]) == MountOptions(
        {"ro"}, {"HADOOP_CONF_DIR": "/c"}, {"dfs.replication": "2"}, 0.5, 5, 1024, {"lazy_sync"}
    )


@pytest.mark.parametrize("text", ["allow_root", "uid=5", "timeout=0", "cache=soon", "keytab=k"])
def test_other_options_are_refused_by_name(text: str) -> None:
    with pytest.raises(ConfigError, match=text.partition("=")[0]):
        MountOptions.parse([text])
