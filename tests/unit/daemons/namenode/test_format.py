"""-format, -bootstrapStandby, -initializeSharedEdits: options, prompts, exit codes, files."""

from __future__ import annotations

import asyncio
import hashlib
import shutil
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import (
    ConfigError,
    ConnectFailed,
    CorruptData,
    HdfsdError,
    StorageError,
)
from hdfsd.base.ids import NamespaceInfo, StorageInfo, TxId
from hdfsd.base.storage.version_file import parse
from hdfsd.daemons.namenode import bootstrap, copied_edits, name_directories, shared_edits
from hdfsd.daemons.namenode import format as formatting
from hdfsd.daemons.namenode.commands import COMMANDS
from hdfsd.daemons.namenode.name_directories import FormatOptions, parse_options
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.randomness import RealDice
from hdfsd.journal.editlog import codec, segment
from hdfsd.journal.editlog.ops import DeleteOp, EndLogSegmentOp, StartLogSegmentOp
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.secondary import bootstrap as bootstrapping
from hdfsd.namenode.services.namenode import namespace_info
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import new_namespace
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.wire.messages import hdfs_server, namenode
from tests.support.fakes.memory_journal import JournalContent
from tests.support.fakes.small_namenode import HA_KEYS, INFO, settings
from tests.support.whole_steps import load_image

FORCE = FormatOptions(force=True)
SILENT = FormatOptions(interactive=False)


class Nest:
    """Two name directories, a journal in memory, and an optional peer."""

    def __init__(self, root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.dirs = [root / "name1", root / "name2"]
        self.journal = JournalContent()
        self.peer: Peer | None = None
        self.monkeypatch = monkeypatch
        for module in (formatting, bootstrapping, shared_edits):
            monkeypatch.setattr(module, "open_journal", lambda *about: self.journal.open())

    def settings(self, *, ha: bool = True, **keys: str) -> NameNodeSettings:
        names = ",".join(map(str, self.dirs))
        return settings(ha=ha, **{"dfs.namenode.name.dir": names, **keys})

    def storage(self) -> NameStorage:
        names = list(map(str, self.dirs))
        return NameStorage(disk=RealDisk(), image_dirs=names, edits_dirs=names)

    def run(self, work: Any, options: FormatOptions, **keys: Any) -> int:
        world = RealPorts() if self.peer is None else RealPorts(http_client=self.peer)
        code = asyncio.run(work(self.settings(**keys), options, world, "hadoop"))
        assert isinstance(code, int)
        return code

    def format(self, options: FormatOptions = SILENT, **keys: Any) -> int:
        return self.run(formatting.format_namenode, options, **keys)

    def bootstrap(self, options: FormatOptions = SILENT, **keys: Any) -> int:
        return self.run(bootstrap.bootstrap_standby, options, **keys)

    def share(self, options: FormatOptions = SILENT, **keys: Any) -> int:
        return self.run(shared_edits.initialize_shared_edits, options, **keys)

    def answer(self, *lines: str) -> None:
        typed = iter(lines)
        self.monkeypatch.setattr(name_directories, "confirm", lambda question: next(typed) == "y")


@pytest.fixture
def nest(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Nest:
    return Nest(tmp_path, monkeypatch)


# --- options ---


@pytest.mark.parametrize(
    ("words", "options"),
    [
        ([], FormatOptions()),
        (["-force"], FormatOptions(force=True)),
        (["-nonInteractive"], FormatOptions(interactive=False)),
        (["-NONINTERACTIVE", "-Force"], FormatOptions(force=True, interactive=False)),
        (["-clusterid", "CID-1"], FormatOptions(cluster_id="CID-1")),
        (["-clusterId", "CID-1", "-force"], FormatOptions(force=True, cluster_id="CID-1")),
        (["-skipSharedEditsCheck"], FormatOptions(skip_shared_edits_check=True)),
        (["-from", "qjournal://jn/x"], FormatOptions(source="qjournal://jn/x")),
    ],
)
def test_options(words: list[str], options: FormatOptions) -> None:
    assert parse_options(words) == options


@pytest.mark.parametrize(
    "words", [["-clusterid"], ["-clusterid", ""], ["-clusterid", "-force"], ["-frce"], ["force"]]
)
def test_words_that_are_no_options(words: list[str]) -> None:
    with pytest.raises(ConfigError, match="unknown option, or its value is missing"):
        parse_options(words)


# --- -format ---


def test_a_format_makes_directories_that_can_be_loaded(nest: Nest) -> None:
    assert nest.format(FormatOptions(cluster_id="CID-mine")) == 0
    info = nest.storage().read_info()
    assert info.storage.cluster_id == "CID-mine"
    assert info.storage.layout_version == -67
    assert nest.journal.formatted == info
    versions = [parse((d / "current/VERSION").read_text(), "VERSION") for d in nest.dirs]
    assert versions[0] == versions[1]
    assert versions[0]["storageType"] == "NAME_NODE"
    chosen = nest.settings()
    state = load_image(
        nest.storage(),
        info=info,
        make_namespace=lambda: new_namespace(chosen, "somebody", 0),
        blocks=BlockManager(replace(chosen.blocks), RealDice(), info),
        retry_life_ms=1,
    )
    assert (state.applied_txid, state.namespace.inode_count) == (0, 1)
    (root,) = inode_records.all_records(state.namespace)
    assert state.namespace.permissions[root.permission].user == "hadoop"
    assert not (nest.dirs[0] / "in_use.lock").exists()


def test_ids_are_drawn_anew_each_time(nest: Nest) -> None:
    nest.format()
    first = nest.storage().read_info()
    nest.format(FORCE)
    second = nest.storage().read_info()
    assert first.storage.cluster_id.startswith("CID-")
    assert first.block_pool_id.startswith("BP-")
    for one, other in (
        (first.storage.cluster_id, second.storage.cluster_id),
        (first.block_pool_id, second.block_pool_id),
        (first.storage.namespace_id, second.storage.namespace_id),
    ):
        assert one != other


def test_without_ha_there_is_no_journal_to_format(nest: Nest) -> None:
    assert nest.format(ha=False) == 0
    assert nest.journal.formatted is None


@pytest.mark.parametrize(
    ("options", "answers", "code"),
    [
        (FORCE, [], 0),
        (SILENT, [], 1),
        (FormatOptions(force=True, interactive=False), [], 0),
        (FormatOptions(), ["y", "y", "y"], 0),
        (FormatOptions(), ["n"], 1),
        (FormatOptions(), ["y", "y", "n"], 1),
    ],
)
def test_what_is_there_is_destroyed_only_when_everything_may_be(
    nest: Nest, options: FormatOptions, answers: list[str], code: int
) -> None:
    nest.format()
    before = nest.storage().read_info()
    nest.answer(*answers)
    assert nest.format(options) == code
    after = nest.storage().read_info()
    assert (after == before) is (code != 0)
    assert nest.journal.formatted == after


def test_a_formatted_journal_alone_is_asked_about_too(
    nest: Nest, capsys: pytest.CaptureFixture[str]
) -> None:
    nest.journal.formatted = INFO
    assert nest.format() == 1
    assert not any(d.exists() for d in nest.dirs)
    assert "data appears to exist in QJM to [j1:8485, j2:8485, j3:8485]. Not formatting." in (
        capsys.readouterr().err
    )


def test_formatting_can_be_forbidden(nest: Nest) -> None:
    with pytest.raises(ConfigError, match=r"dfs\.namenode\.support\.allow\.format"):
        nest.format(FORCE, **{"dfs.namenode.support.allow.format": "false"})
    assert not any(d.exists() for d in nest.dirs)


def test_formatting_again_can_be_forbidden(nest: Nest) -> None:
    once = {"dfs.reformat.disabled": "true"}
    assert nest.format(FORCE, **once) == 0
    before = nest.storage().read_info()
    with pytest.raises(ConfigError, match="reformat is disabled for this cluster"):
        nest.format(FORCE, **once)
    assert nest.storage().read_info() == before


def test_a_journal_that_cannot_be_asked_leaves_everything(nest: Nest) -> None:
    nest.format()
    before = nest.storage().read_info()
    nest.journal.unreachable = True
    with pytest.raises(HdfsdError, match="no quorum"):
        nest.format(FORCE)
    assert nest.storage().read_info() == before


# --- -bootstrapStandby ---


class Peer:
    """The other NameNode: its RPC answers, and its image over HTTP."""

    def __init__(self, info: NamespaceInfo = INFO, *, image: int = 5, newest: int = 5) -> None:
        self.info, self.image, self.newest = info, image, newest
        self.error: Exception | None = None
        self.status = 200
        self.finalized = True
        self.rolling = False
        namespace = new_namespace(settings(), "hdfs", 0)
        header = ImageHeader(info.storage.namespace_id, TxId(image))
        self.data = b"".join(save(namespace, header))
        self.headers = {
            "content-length": str(len(self.data)),
            "x-md5-digest": hashlib.md5(self.data).hexdigest(),
        }
        self.urls: list[str] = []
        self.reason = "because"

    def rpc(self, *about: Any, **more: Any) -> Peer:
        return self

    async def call(self, name: str, request: Any, *, deadline_ms: int) -> Any:
        if self.error is not None:
            raise self.error
        match name:
            case "versionRequest":
                told = namespace_info(self.info, HAState.ACTIVE)
                return hdfs_server.VersionResponseProto(info=told)
            case "getMostRecentCheckpointTxId":
                return namenode.GetMostRecentCheckpointTxIdResponseProto(txId=self.image)
            case "getTransactionId":
                return namenode.GetTransactionIdResponseProto(txId=self.newest)
            case "isUpgradeFinalized":
                return namenode.IsUpgradeFinalizedResponseProto(isUpgradeFinalized=self.finalized)
            case "isRollingUpgrade":
                return namenode.IsRollingUpgradeResponseProto(isRollingUpgrade=self.rolling)
        raise AssertionError(name)

    async def request(self, method: str, url: str, **more: Any) -> Peer:
        assert method == "GET"
        self.urls.append(url)
        return self

    async def chunks(self) -> AsyncIterator[bytes]:
        for start in range(0, len(self.data), 100):
            yield self.data[start : start + 100]

    async def close(self) -> None: ...


def with_peer(nest: Nest, **about: Any) -> Peer:
    peer = Peer(**about)
    nest.peer = peer
    nest.monkeypatch.setattr("hdfsd.namenode.secondary.primary.RpcClient", peer.rpc)
    return peer


def test_a_bootstrap_copies_namespace_and_image(nest: Nest) -> None:
    peer = with_peer(nest)
    assert nest.bootstrap() == 0
    storage = nest.storage()
    assert storage.read_info() == INFO
    (image,) = storage.images()
    assert (image.txid, storage.read_image(image)) == (5, peer.data)
    assert storage.read_seen_txid() == 5
    assert peer.urls == [
        "http://127.0.0.1:9871/imagetransfer?getimage=1&txid=5&bootstrapstandby=true"
        "&storageInfo=-67%3A77%3A1234%3ACID-x"
    ]


def test_a_bootstrap_from_an_upgraded_namenode_keeps_the_old_state(nest: Nest) -> None:
    """It is not asked about the loss of anything, because nothing is lost."""
    with_peer(nest)
    assert nest.bootstrap() == 0
    later = replace(INFO, storage=replace(INFO.storage, ctime_ms=5678))
    with_peer(nest, info=later, image=7, newest=7).finalized = False
    assert nest.bootstrap() == 0
    for directory in nest.dirs:
        assert "cTime=1234" in (directory / "previous/VERSION").read_text()
        assert "cTime=5678" in (directory / "current/VERSION").read_text()
    assert [image.txid for image in nest.storage().images()] == [7]
    shutil.rmtree(nest.dirs[1] / "current")
    # Copied again, it keeps the same old state, until the other one has none.
    assert nest.bootstrap() == 5
    assert nest.bootstrap(FORCE) == 0
    assert "cTime=1234" in (nest.dirs[0] / "previous/VERSION").read_text()
    with_peer(nest, info=later, image=7, newest=7)
    assert nest.bootstrap(FORCE) == 0
    assert not any((directory / "previous").exists() for directory in nest.dirs)


def test_a_new_namenode_joins_an_upgraded_one(nest: Nest) -> None:
    peer = with_peer(nest)
    peer.finalized = False
    peer.status = 500
    with pytest.raises(HdfsdError, match="500"):
        nest.bootstrap()
    assert not any((directory / "previous").exists() for directory in nest.dirs)
    peer.status = 200
    assert nest.bootstrap() == 0
    assert all((directory / "previous").exists() for directory in nest.dirs)


def test_a_bootstrap_needs_another_namenode(nest: Nest) -> None:
    with pytest.raises(ConfigError, match="needs an HA nameservice"):
        nest.bootstrap(ha=False)


def test_nobody_answers(nest: Nest, capsys: pytest.CaptureFixture[str]) -> None:
    with_peer(nest).error = ConnectFailed("refused")
    assert nest.bootstrap() == 2
    assert "nn2 at 127.0.0.1:8021: refused" in capsys.readouterr().err
    assert not any(d.exists() for d in nest.dirs)


def test_the_layout_of_hadoop_3_3_is_copied_only_during_a_rolling_upgrade(nest: Nest) -> None:
    info = NamespaceInfo(StorageInfo(-66, 77, 1234, "CID-x"), "BP-1")
    peer = with_peer(nest, info=info)
    assert nest.bootstrap() == 3
    peer.rolling = True
    assert nest.bootstrap() == 0
    assert nest.storage().read_info(any_layout=True) == info


def test_another_layout_is_refused(nest: Nest, capsys: pytest.CaptureFixture[str]) -> None:
    with_peer(nest, info=NamespaceInfo(StorageInfo(-60, 77, 1234, "CID-x"), "BP-1"))
    assert nest.bootstrap() == 3
    assert "nn2 has layout version -60, this NameNode -67" in capsys.readouterr().err
    assert not any(d.exists() for d in nest.dirs)


@pytest.mark.parametrize(("options", "code"), [(SILENT, 5), (FORCE, 0)])
def test_what_is_there_is_not_overwritten_silently(
    nest: Nest, options: FormatOptions, code: int
) -> None:
    nest.format()
    before = nest.storage().read_info()
    with_peer(nest)
    assert nest.bootstrap(options) == code
    assert nest.storage().read_info() == (INFO if code == 0 else before)


def test_transactions_after_the_image_must_be_on_the_journal(
    nest: Nest, capsys: pytest.CaptureFixture[str]
) -> None:
    with_peer(nest, image=5, newest=9)
    assert nest.bootstrap() == 6
    assert "Unable to read transaction ids 6-9 from the configured" in capsys.readouterr().err
    nest.journal.unreachable = True
    assert nest.bootstrap() == 6
    assert nest.storage().has_data() == []
    assert nest.bootstrap(FormatOptions(skip_shared_edits_check=True)) == 0


def test_transactions_on_the_journal_are_enough(nest: Nest) -> None:
    with_peer(nest, image=5, newest=9)
    for txid in range(1, 10):
        nest.journal.frames[txid] = codec.encode(DeleteOp("/x", 1, b"", -2), txid)
    assert nest.bootstrap() == 0


def test_an_image_that_is_not_what_was_said_leaves_no_image(nest: Nest) -> None:
    peer = with_peer(nest)
    peer.headers["x-md5-digest"] = "0" * 32
    with pytest.raises(CorruptData, match="MD5"):
        nest.bootstrap()
    # The empty directory `arriving` stays, and shows a later command that this one did not finish.
    for directory in nest.dirs:
        assert [path.name for path in directory.rglob("*") if path.is_dir()] == ["arriving"]
        assert not any((directory / "arriving").iterdir())
    peer.status = 410
    with pytest.raises(HdfsdError, match=": 410 because"):
        nest.bootstrap(FORCE)
    peer.status = 200
    del peer.headers["content-length"]
    with pytest.raises(HdfsdError, match="no Content-Length"):
        nest.bootstrap(FORCE)


def test_what_was_there_stays_until_an_image_has_come_that_loads(nest: Nest) -> None:
    assert nest.format() == 0
    before = nest.storage().read_info()
    peer = with_peer(nest)
    whole, peer.data = peer.data, b"no image"
    peer.headers |= {"content-length": "8", "x-md5-digest": hashlib.md5(b"no image").hexdigest()}
    with pytest.raises(StorageError, match="the new image of 5 can't be loaded, so it is dropped"):
        nest.bootstrap(FORCE)
    assert nest.storage().read_info() == before
    assert [image.txid for image in nest.storage().images()] == [0]
    peer.data = whole
    peer.headers |= {
        "content-length": str(len(whole)),
        "x-md5-digest": hashlib.md5(whole).hexdigest(),
    }
    assert nest.bootstrap(FORCE) == 0
    assert nest.storage().read_info() == INFO
    assert [image.txid for image in nest.storage().images()] == [5]


# --- -initializeSharedEdits ---


def write_locally(nest: Nest) -> None:
    """Writes a finalized segment 1-3 and an open one 4-5, as a NameNode without HA does."""
    assert nest.format(ha=False) == 0

    async def write() -> None:
        edits = LocalEdits(disk=RealDisk(), storage=nest.storage(), directories_min=1)
        ops = [
            StartLogSegmentOp(),
            DeleteOp("/a", 1, b"", -2),
            EndLogSegmentOp(),
            StartLogSegmentOp(),
            DeleteOp("/b", 1, b"", -2),
        ]
        frames = [codec.encode(op, txid) for txid, op in enumerate(ops, 1)]
        await edits.start_segment(TxId(1))
        await edits.write(b"".join(frames[:3]))
        await edits.finalize_segment(TxId(1), TxId(3))
        await edits.start_segment(TxId(4))
        await edits.write(b"".join(frames[3:]))
        edits.close()

    asyncio.run(write())


def test_local_edits_go_to_the_journal(nest: Nest) -> None:
    write_locally(nest)
    assert nest.share() == 0
    assert nest.journal.formatted == nest.storage().read_info()
    assert [txid for _, txid in nest.journal.ops()] == [1, 2, 3, 4, 5]
    closed = nest.dirs[0] / "current/edits_0000000000000000004-0000000000000000005"
    assert closed.exists(), "what was open here is closed as well"
    assert nest.journal.log == [
        "recover 1",
        "start 1",
        "finalize 1-3",
        "start 4",
        "finalize 4-5",
    ]


def test_a_journal_with_edits_is_not_overwritten_silently(nest: Nest) -> None:
    write_locally(nest)
    nest.journal.formatted = INFO
    assert nest.share() == 1
    assert nest.journal.formatted == INFO
    assert nest.share(FORCE) == 0
    assert nest.journal.newest == 5


def test_edits_with_a_gap_are_not_copied_and_nothing_is_lost(nest: Nest) -> None:
    """A NameNode that was a standby for a while has such gaps."""
    write_locally(nest)
    for directory in nest.dirs:
        (directory / "current/edits_0000000000000000001-0000000000000000003").unlink()
    nest.journal.formatted = INFO
    with pytest.raises(CorruptData, match="begins with txid 4, and txid 1 is in no segment"):
        nest.share(FORCE)
    assert nest.journal.formatted == INFO
    assert nest.journal.log == []


def test_shared_edits_that_are_the_only_copy_are_not_formatted(nest: Nest) -> None:
    write_locally(nest)
    assert nest.share() == 0
    for directory in nest.dirs:
        (directory / "current/edits_0000000000000000004-0000000000000000005").unlink()
    told = "The shared edits hold transactions up to 5, this NameNode up to 3"
    for options in (SILENT, FORCE):
        with pytest.raises(StorageError, match=told):
            nest.share(options)
    assert nest.journal.newest == 5


def test_an_own_copy_that_lacks_seen_transactions_is_not_shared(nest: Nest) -> None:
    write_locally(nest)
    asyncio.run(nest.storage().write_seen_txid(TxId(6)))
    with pytest.raises(StorageError, match=r"ends at transaction 5, but .* seen transaction 6"):
        nest.share(FORCE)
    assert nest.journal.formatted is None


def test_an_end_that_a_recovery_has_dropped_is_not_shared(nest: Nest) -> None:
    write_locally(nest)
    for directory in nest.dirs:
        later = segment.header() + codec.encode(StartLogSegmentOp(), 5)
        (directory / "current/edits_inprogress_0000000000000000005").write_bytes(later)
    assert nest.share() == 0
    assert nest.journal.log[-4:] == ["start 4", "finalize 4-4", "start 5", "finalize 5-5"]


def test_a_journal_that_is_made_from_an_image_alone_reaches_that_image(nest: Nest) -> None:
    with_peer(nest)
    assert nest.bootstrap() == nest.share() == 0
    assert [txid for _, txid in nest.journal.ops()] == [6, 7]


def kept(nest: Nest, pattern: str) -> list[str]:
    return sorted(path.name for path in nest.dirs[0].glob(pattern))


def test_a_format_keeps_directories_that_have_transactions(nest: Nest) -> None:
    assert nest.format() == nest.format(FORCE) == 0
    assert kept(nest, "before-*") == []
    shutil.rmtree(nest.dirs[0].parent)
    write_locally(nest)
    before = kept(nest, "current/*")
    assert nest.format(FORCE) == 0
    assert kept(nest, "before-format-*/*") == before


@pytest.mark.parametrize(("newest", "images"), [(4, ["fsimage_0000000000000000005"]), (5, [])])
def test_a_bootstrap_keeps_what_the_other_namenode_lacks(
    nest: Nest, newest: int, images: list[str]
) -> None:
    with_peer(nest)
    assert nest.bootstrap() == 0
    with_peer(nest, image=newest, newest=newest)
    assert nest.bootstrap(FORCE) == 0
    assert kept(nest, "before-bootstrap-*/fsimage_*[0-9][0-9]") == images


def test_long_segments_go_in_pieces(nest: Nest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(copied_edits, "COPIED_BYTES", 40)
    write_locally(nest)
    assert nest.share() == 0
    assert [txid for _, txid in nest.journal.ops()] == [1, 2, 3, 4, 5]


def test_without_a_shared_journal_there_is_nothing_to_initialise(nest: Nest) -> None:
    with pytest.raises(ConfigError, match=r"dfs\.namenode\.shared\.edits\.dir"):
        nest.share(ha=False)


def test_every_command_has_a_word() -> None:
    assert set(COMMANDS) == {
        "-format",
        "-bootstrapStandby",
        "-initializeSharedEdits",
        "-upgradeOnly",
        "-rollback",
        "-metadataVersion",
        "-recover",
    }
    assert "dfs.namenode.shared.edits.dir" in HA_KEYS


@pytest.mark.parametrize(("text", "mode"), [("", 0o700), ("775", 0o775), ("u=rwx,g=rx,o=", 0o750)])
def test_new_name_directories_get_the_configured_mode(nest: Nest, text: str, mode: int) -> None:
    nest.dirs[0].mkdir(0o711)
    assert nest.format(**{"dfs.namenode.storage.dir.perm": text}) == 0
    paths = [*nest.dirs, *(directory / "current" for directory in nest.dirs)]
    assert [path.stat().st_mode & 0o777 for path in paths] == [0o711, mode, mode, mode]
