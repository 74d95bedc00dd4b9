"""The free memory is the least of the machine's and that of each control group."""

from __future__ import annotations

from pathlib import Path

import psutil
import pytest

from hdfsd.io.process.free_memory import free_bytes

SECOND = {"max": "max", "high": "900", "current": "700", "stat": "active_file 5\ninactive_file 20"}
FIRST = {"limit_in_bytes": "900", "usage_in_bytes": "700", "stat": "total_inactive_file 30"}


@pytest.mark.parametrize(
    ("line", "group", "values", "free"),
    [
        ("0::/a/b", "a", SECOND, 225),
        ("0::/", "", SECOND | {"max": "600"}, 0),
        ("0::/other", "a", SECOND, 4096),
        ("4:memory:/docker/1", "memory", FIRST, 230),
    ],
)
def test_limits(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    line: str,
    group: str,
    values: dict[str, str],
    free: int,
) -> None:
    files = {f"sys/fs/cgroup/{group}/memory.{name}": text for name, text in values.items()}
    files |= {"proc/self/cgroup": line}
    machine = psutil.virtual_memory()._replace(available=4096)
    monkeypatch.setattr(psutil, "virtual_memory", lambda: machine)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    assert free_bytes(tmp_path) == free
