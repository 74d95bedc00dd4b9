"""The check of a volume's disk."""

from __future__ import annotations

import os
import time
from typing import Any

import pytest

from hdfsd.datanode.disk.volume import CHECK_FILE


def test_two_checks_at_one_moment_both_pass(lab: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    node, files, sync = lab.start("DISK"), [], os.fsync
    (volume,) = node.volumes

    def check_meanwhile(descriptor: int) -> None:
        files.append(len(list(node.root.rglob(f"{CHECK_FILE}*"))))
        if len(files) == 1:
            volume.check()
        sync(descriptor)

    with monkeypatch.context() as patch:
        patch.setattr(time, "monotonic_ns", lambda: 1)
        patch.setattr(os, "fsync", check_meanwhile)
        volume.check()
    assert files == [1, 2]
