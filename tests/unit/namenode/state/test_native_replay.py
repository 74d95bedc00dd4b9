from collections import Counter
from collections.abc import Iterator
from random import Random
from zlib import crc32

import pytest

from hdfsd.base.errors import CorruptData, HdfsdError, InvariantBroken
from hdfsd.base.ids import FIRST_BLOCK_ID, NAMENODE_LAYOUT_VERSION, Block
from hdfsd.editlog import codec, ops
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.standby.replay import STEP_TXNS, replay
from tests.support.fakes.served_namenode import ServedNameNode
from tests.support.fakes.small_namenode import CLIENT
from tests.support.fakes.zones import Tree
from tests.support.random_calls import damaged
from tests.support.twin_seeds import compare_calls, compare_replay, compare_striped, replay_into

pytestmark = pytest.mark.usefixtures("extension")

OWNER = ops.PermissionStatus("ann", "staff", 0o644)


def written_file(number: int) -> Iterator[ops.EditOp]:
    """As the shell writes it, with two blocks; every third one is deleted."""
    path, stamp = f"/d/{number}", 1001 + 2 * number
    blocks = [Block(FIRST_BLOCK_ID + 2 * number + n, 1000, stamp + n) for n in (0, 1)]
    file = (f"{path}.tmp", 3, 5, 5, 1000)
    yield ops.AddOp(20_001 + number, *file, (), OWNER, (), (), "c", "m", True, 0, 0, CLIENT, number)
    for at, block in enumerate(blocks):
        yield ops.AllocateBlockIdOp(block.block_id)
        yield ops.SetGenstampV2Op(block.gen_stamp)
        yield ops.AddBlockOp(file[0], (*blocks[:at], Block(block.block_id, 0, block.gen_stamp)))
    yield ops.CloseOp(0, *file, tuple(blocks), OWNER)
    yield ops.RenameOp(file[0], path, 6, b"\0")
    yield ops.TimesOp(path, -1, 8) if number % 3 else ops.DeleteOp(path, 7)


def frames_of(files: int) -> list[bytes]:
    edits = [op for number in range(files) for op in written_file(number)]
    edits.insert(0, ops.MkdirOp(20_000, "/d", 1, 1, OWNER))
    return [codec.encode(op, txid) for txid, op in enumerate(edits, 1)]


def outcome(frames: list[bytes], *, extension: bool) -> tuple[object, object]:
    standby, failure = ServedNameNode(extension=extension, active=False), None
    try:
        replay_into(standby, b"".join(frames), extension=extension)
    except (HdfsdError, InvariantBroken) as error:
        failure = (type(error), str(error))
    return failure, standby.contents(range(3))


@pytest.mark.slow
def test_a_standby_has_the_same_state_as_with_python() -> None:
    kinds = sum((compare_replay(seed, compare_calls(seed)) for seed in range(6, 10)), Counter())
    assert set(kinds) == {
        ops.MkdirOp,
        ops.RenameOldOp,
        ops.SetPermissionsOp,
        ops.TimesOp,
        *map(type, written_file(0)),
    }


@pytest.mark.slow
@pytest.mark.usefixtures("both_ways_to_load")
def test_calls_replay_and_images_with_striped_files() -> None:
    assert compare_striped(4) > 5


def test_files_that_fill_several_pages_of_the_indexes() -> None:
    frames = frames_of(1100)
    assert outcome(frames, extension=True) == (None, outcome(frames, extension=False)[1])


@pytest.mark.parametrize("stamp_ahead", [-1, 0, 1, 99])
def test_blocks_that_were_reported_before_their_edits(stamp_ahead: int) -> None:
    found = []
    for extension in (False, True):
        standby = ServedNameNode(extension=extension, active=False)
        for n in (3, 4, 6, 9):
            standby.received(Block(FIRST_BLOCK_ID + n, 1000, 1001 + n), "dn1")
            standby.received(Block(FIRST_BLOCK_ID + n, 999, 1001 + n + stamp_ahead), "dn2")
        in_python = replay_into(standby, b"".join(frames_of(6)), extension=extension)
        found.append(standby.contents(range(6)))
    assert found[0] == found[1]
    assert not in_python


def test_the_edits_of_encryption_zones() -> None:
    tree = Tree()
    tree.create("/z/f", "/z/g", "/z/nested/d/f", "/.reserved/raw/z/raw")
    tree.rename("/z/f", "/z/moved")
    tree.delete("/z/g")
    tree.create("/plain/in-the-freed-row")
    frames = [codec.encode(op, txid) for txid, op in enumerate(tree.ops, 1)]
    assert outcome(frames, extension=True) == (None, outcome(frames, extension=False)[1])


def test_steps_are_short_and_end_at_the_last_transaction() -> None:
    state = ServedNameNode(extension=True, active=False).state
    steps = replay(
        b"".join(frames_of(130)),
        NAMENODE_LAYOUT_VERSION,
        next_txid=1,
        where="edits",
        apply=lambda op, txid: pytest.fail(f"{op} is an ordinary edit"),
        apply_run=lambda edits: replay_run(state, edits, 0),
        last_txid=1234,
    )
    assert [state.applied_txid for _ in steps] == [STEP_TXNS, 2 * STEP_TXNS]
    assert state.applied_txid == 1234


@pytest.mark.parametrize("fault", ["checksum", "cut", "missing", "repeated"])
def test_a_damaged_log_is_applied_up_to_the_damage(fault: str) -> None:
    frames = frames_of(2)
    good = frames[8]
    flipped = good[:-5] + b"\0" + good[-4:]
    frames[8] = {"checksum": flipped, "cut": good[:30], "missing": b"", "repeated": 2 * good}[fault]
    found = outcome(frames, extension=True)
    assert found == outcome(frames, extension=False)
    assert found[0][0] is CorruptData


@pytest.mark.slow
def test_wrong_edits_with_right_checksums_have_the_same_outcome() -> None:
    for seed in range(400):
        random, frames = Random(seed), frames_of(2)
        at = random.randrange(len(frames))
        body = frames[at][5:13] + damaged(frames[at][13:-4], random)
        frame = frames[at][:1] + (len(body) + 4).to_bytes(4) + body
        frames[at] = frame + crc32(frame).to_bytes(4)
        assert outcome(frames, extension=True) == outcome(frames, extension=False), seed
