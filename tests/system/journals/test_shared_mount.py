"""Edits in a shared directory on mounts that hang, go stale and show changes late.

Each NameNode has a mount of its own of the same directory, in its working directory.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from hdfsd.tools.journals.inspect import verify
from hdfsd.tools.journals.journal_sources import read_directory
from tests.interop.hadoop import NAMENODES, without_jars
from tests.support.real.faulty_mount import FaultyMount, is_possible, mounted
from tests.support.real.namenode_pair import NameNodePair
from tests.support.waiting import wait_for

pytestmark = [
    pytest.mark.system,
    pytest.mark.soak,
    pytest.mark.timeout(300),
    pytest.mark.skipif(not is_possible(), reason="needs /dev/fuse and Debian's fuse3"),
]

JOURNAL = "file:///proc/self/cwd/nas/edits"
TIMEOUT_S = 10


@pytest.fixture
def mounts(tmp_path: Path) -> Iterator[dict[str, FaultyMount]]:
    with ExitStack() as stack:
        yield {
            node: stack.enter_context(mounted(tmp_path / "server", tmp_path / f"at-{node}/nas"))
            for node in NAMENODES
        }


@pytest.fixture
def pair(tmp_path: Path, mounts: dict[str, FaultyMount]) -> Iterator[NameNodePair]:
    keys = {"hdfsd.shared.directory.timeout": f"{TIMEOUT_S}s"}
    with NameNodePair(without_jars(tmp_path), keys) as made:
        made.journal = JOURNAL
        made.working_dirs |= {node: tmp_path / f"at-{node}" for node in mounts}
        yield made


def test_the_server_hangs_and_comes_back(
    pair: NameNodePair, mounts: dict[str, FaultyMount]
) -> None:
    pair.prepare("nn1", "-format", "-nonInteractive")
    first = pair.lead("nn1")
    pair.client("nn1").mkdirs("/one", 0o755, True)
    pair.prepare("nn2", "-bootstrapStandby", "-nonInteractive")

    # The active NameNode's mount hangs: it acknowledges nothing, answers controllers, and ends.
    acknowledged: list[str] = []

    def write() -> None:
        with suppress(Exception):
            pair.client("nn1").mkdirs("/never", 0o755, True)
            acknowledged.append("/never")

    mounts["nn1"].fail("hang")
    threading.Thread(target=write, daemon=True).start()
    assert pair.is_healthy("nn1") or first.poll() is not None
    first.wait()
    assert acknowledged == []

    # Started again, it answers too, and it can be killed while its mount hangs.
    pair.launch("nn1")
    wait_for("an answer", lambda: pair.is_healthy("nn1"))
    pair.kill("nn1")

    # The other one finds everything, though it sees changes late. A stale mount ends it.
    second = pair.lead("nn2")
    assert "/one" in pair.names("nn2")
    pair.client("nn2").mkdirs("/two", 0o755, True)
    mounts["nn2"].fail("stale")
    second.wait()

    mounts["nn1"].fail("")
    pair.lead("nn1")
    assert {"/one", "/two"} <= pair.names("nn1")
    assert problems(pair.root / "server/edits") == []


def problems(directory: Path) -> list[str]:
    return [finding.text for finding in verify([read_directory(str(directory))]).problems]
