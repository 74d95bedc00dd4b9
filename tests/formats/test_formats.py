"""This version opens all data that earlier ones stored (docs/contributors/architecture.md)."""

from __future__ import annotations

import asyncio
import hashlib
import json
import shutil
import time
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import cycle
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.base.ports.coordination import Breadcrumb
from hdfsd.failover import target
from hdfsd.io.locks.file import FileLockCoordination
from hdfsd.journal.editlog import codec, files, segment
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.formats import copies, damage, restores
from tests.formats.features import ARCHIVE, FILES, POLICY, PORT_BASE
from tests.support.archives import unpack
from tests.support.image_records import records
from tests.support.real.ports import cluster_ports

HERE = Path(__file__).parent
VERSIONS = sorted(path.parent.name for path in HERE.glob("*/cluster.tar.xz"))
OPCODES = frozenset(range(53)) - {5, 6}
"""The opcodes of Hadoop's layout -67, in which 5 and 6 are obsolete."""
OPEN_FILE = (bytes(range(256)) * 1024)[:258048]
"""What had reached the DataNodes when its writer died."""
LEASES_END_SOON = ("-D", "dfs.namenode.lease-hard-limit-sec=1")


@pytest.fixture(params=VERSIONS)
def version(request: pytest.FixtureRequest) -> Path:
    return HERE / str(request.param)


@pytest.fixture
def stored(version: Path, tmp_path: Path) -> Path:
    """The directory of `hdfsd cluster` that the version left."""
    unpack(version / "cluster.tar.xz", tmp_path)
    return tmp_path


def loaded(image: Path) -> tuple[Namespace, ImageHeader]:
    namespace = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    return namespace, load(image.read_bytes(), namespace, image.name)


def edits_after(txid: TxId, journal: Path) -> Iterator[EditOp]:
    found = (files.parse_segment(path.name) for path in journal.iterdir())
    for named in sorted((one for one in found if one), key=lambda one: one.first_txid):
        data = (journal / named.name).read_bytes()
        layout_version, offset = segment.read_header(data, named.name)
        for op, number in codec.iter_ops(data, layout_version, offset, named.name, named.last_txid):
            if number > txid:
                assert number == txid + 1, named.name
                txid = number
                yield op


def content(namespace: Namespace, header: ImageHeader) -> dict[str, Any]:
    return comparable(b"".join(save(namespace, header)))


def comparable(image: bytes) -> dict[str, Any]:
    """The records of an image, without its transaction and without an order that means nothing."""
    found: dict[str, Any] = dict(records(image))
    found[sections.NS_INFO][0].transactionId = 0
    for name in sections.SECRET_MANAGER, sections.FILES_UNDERCONSTRUCTION:
        found[name] = Counter(map(str, found[name]))
    return found


def test_the_image_and_its_edits_give_what_they_gave(version: Path, stored: Path) -> None:
    name_dir = stored / "data/nn1/current"
    namespace, header = loaded(max(p for p in name_dir.glob("fsimage_*") if not p.suffix))
    seen = set()
    for op in edits_after(header.txid, stored / "data/jn1/hdfsd/current"):
        apply(namespace, op)
        seen.add(op.OPCODE)
    assert seen >= OPCODES
    expected = comparable((version / "fsimage_after").read_bytes())
    assert content(namespace, header) == expected
    assert content(*loaded(version / "fsimage_after")) == expected


def test_its_controllers_left_the_name_of_the_active(stored: Path) -> None:
    async def read() -> Breadcrumb | None:
        lock = FileLockCoordination(str(stored / "lock/hdfsd"))
        await lock.open(lambda _: None)
        return await lock.read_breadcrumb()

    found = asyncio.run(read())
    assert found is not None
    assert target.decode(found.data, "breadcrumb").namenodeId == "nn1"


@pytest.mark.system
def test_its_daemons_start_and_every_file_is_read_back(
    version: Path, stored: Path, start_cluster: Callable[..., Any]
) -> None:
    (base, *_) = cluster_ports(40)
    cluster = start_cluster("--port-base", str(base), *LEASES_END_SOON, directory=stored)
    into = stored / "read"
    into.mkdir()
    expected = dict(
        reversed(line.split("  ", 1)) for line in (version / "files.md5").read_text().splitlines()
    )
    for top in sorted({path.split("/")[1] for path in expected}):
        await_closed(cluster, f"/{top}/open")
        for source, place in ((f"/{top}", into), (f"/{top}/d/.snapshot", into / top / "d")):
            done = cluster.hdfsd("dfs", "-get", source, str(place))
            assert done.returncode == 0, done.stderr.decode()
    found = {f"/{p.relative_to(into)}": p for p in into.rglob("*") if p.is_file()}
    sums = {path: hashlib.md5(file.read_bytes()).hexdigest() for path, file in found.items()}
    assert {path: value for path, value in sums.items() if path in expected} == expected
    assert cluster.hdfsd("dfs", "-put", "-", "/new", stdin=b"new").returncode == 0
    assert cluster.hdfsd("dfs", "-cat", "/new").stdout == b"new"


@pytest.mark.system
@pytest.mark.parametrize("archive", sorted(HERE.glob(f"*/{ARCHIVE}")), ids=lambda p: p.parent.name)
def test_striped_files_zones_and_a_changed_journal_open(
    archive: Path, tmp_path: Path, start_cluster: Callable[..., Any]
) -> None:
    unpack(archive, tmp_path)
    cluster = start_cluster(*PORT_BASE, directory=tmp_path)
    fs = cluster.api.fs
    assert {path: fs.cat_file(path) for path in FILES} == FILES
    assert all(fs.cat_file(f"/.reserved/raw{p}") != FILES[p] for p in FILES if "zone" in p)
    assert POLICY in cluster.must("ec", "-getPolicy", "-path", "/zone/striped/in-the-edits")
    assert len(json.loads(cluster.must("journal", "members", "--json"))["members"]) == 3
    fs.pipe_file("/zone/striped/new", b"new")
    assert fs.cat_file("/zone/striped/new") == b"new"


def recorded_backups() -> Iterator[object]:
    """Yields every kind of backup of every version. The gate restores one of each version, and
    takes the kinds in turn."""
    for archive, in_gate in zip(sorted(HERE.glob(f"*/{copies.ARCHIVE}")), cycle(copies.BACKUPS)):
        for backup in copies.BACKUPS:
            marks = () if backup == in_gate else pytest.mark.soak
            yield pytest.param(archive, backup, id=f"{archive.parent.name}-{backup}", marks=marks)


@pytest.mark.system
@pytest.mark.parametrize(("archive", "backup"), list(recorded_backups()))
def test_a_backup_is_restored_and_its_mirror_continues(
    archive: Path, backup: str, tmp_path: Path, start_own_cluster: Callable[..., Any]
) -> None:
    unpack(archive, tmp_path)
    cluster = start_own_cluster("--port-base", str(cluster_ports(40)[0]), directory=tmp_path)
    roles = {one.id: one.role for one in (*cluster.api.namenodes, *cluster.api.journalnodes)}
    for name in roles:
        cluster.api[name].kill()
    for name, role in roles.items():
        shutil.rmtree(tmp_path / "data" / name)
        words = (*copies.backup_words(tmp_path, backup), "--role", role, "--yes")
        cluster.must("--config", str(cluster.conf_dir / name), "backup", "restore", *words)
    cluster.api.heal()
    assert not any(cluster.api.fs.exists(f"/target/{name}") for name in copies.PENDING)
    cluster.must(*copies.MIRROR)
    wanted = copies.MIRRORED | copies.PENDING
    assert {name: cluster.api.fs.cat_file(f"/target/{name}") for name in wanted} == wanted


@pytest.mark.system
@pytest.mark.parametrize(
    "archive", sorted(HERE.glob(f"*/{restores.ARCHIVE}")), ids=lambda p: p.parent.name
)
def test_a_restored_cluster_still_knows_its_discarded_history(
    archive: Path, tmp_path: Path, start_own_cluster: Callable[..., Any]
) -> None:
    unpack(archive, tmp_path)
    assert restores.holds_discarded(tmp_path / "data")
    cluster = start_own_cluster("--port-base", str(cluster_ports(40)[0]), directory=tmp_path)
    cluster.wait_for(
        "the old replicas to go", lambda: not restores.holds_discarded(tmp_path / "data")
    )
    assert cluster.api.fs.cat("/*") == restores.FILES


@pytest.mark.system
@pytest.mark.parametrize(
    "archive", sorted(HERE.glob(f"*/{damage.ARCHIVE}")), ids=lambda p: p.parent.name
)
def test_kept_segments_stay_and_spare_copies_still_repair(
    archive: Path, tmp_path: Path, start_own_cluster: Callable[..., Any]
) -> None:
    unpack(archive, tmp_path)
    kept = {path: path.read_bytes() for path in damage.kept_files(tmp_path)}
    assert sorted(path.suffix for path in kept) == [".corrupt", ".torn"]
    # Only the recorded attributes can show these flips, because the files still parse.
    version = tmp_path / "data/nn1/current/VERSION"
    promise = tmp_path / "data/jn3/hdfsd/current/last-promised-epoch"
    recorded = version.read_bytes()
    damage.flip(version, recorded.index(b"namespaceID=") + len("namespaceID=") + 1)
    damage.flip(promise, 0)
    cluster = start_own_cluster("--port-base", str(cluster_ports(40)[0]), directory=tmp_path)
    assert cluster.api.fs.cat("/*") == damage.FILES
    assert version.read_bytes() == recorded
    assert f"{promise} is damaged, and is restored" in cluster.log("jn3")
    assert {path: path.read_bytes() for path in damage.kept_files(tmp_path)} == kept


def await_closed(cluster: Any, path: str) -> None:
    """Its lease is recovered, and then its last block."""
    end = time.monotonic() + 60
    while cluster.hdfsd("dfs", "-cat", path).stdout != OPEN_FILE:
        assert time.monotonic() < end, path
        time.sleep(0.5)
