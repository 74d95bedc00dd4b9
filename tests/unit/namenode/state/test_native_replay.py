from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from random import Random
from zlib import crc32

import pytest

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.errors import CorruptData, HdfsdError, InvariantBroken
from hdfsd.base.ids import FIRST_BLOCK_ID, NAMENODE_LAYOUT_VERSION, Block
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.standby.replay import Edits, replay
from hdfsd.namenode.state.native_replay import replay_run
from tests.support.fakes.served_namenode import ServedNameNode
from tests.support.fakes.small_namenode import CLIENT
from tests.support.fakes.zones import Tree
from tests.support.random_calls import damaged
from tests.support.sizes import draw_default_sizes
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
        ops.CancelDelegationTokenOp,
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


def left_to_python(edits: list[ops.EditOp], *reported: Block) -> list[ops.EditOp]:
    """Offers each edit to the extension, and compares the state with that of Python's replay."""
    data = b"".join(codec.encode(op, txid) for txid, op in enumerate(edits, 1))
    rust, python = (ServedNameNode(extension=each, active=False) for each in (True, False))
    for block in reported:
        rust.received(block, "dn1")
        python.received(block, "dn1")
    state, now_ms, offset, left = rust.state, rust.clock.now_ms(), 0, []
    for txid, op in enumerate(edits, 1):
        python.state.replay(op, txid, now_ms)
    while True:
        rest = Edits(data, offset, state.applied_txid + 1, len(edits))
        offset, _ = replay_run(state, rest, now_ms)
        if offset == len(data):
            break
        op, txid, offset = codec.next_op(data, offset, NAMENODE_LAYOUT_VERSION, "edits", None)
        state.replay(op, txid, now_ms)
        left.append(op)
    for standby in (rust, python):
        list(standby.state.free_waiting())
    assert rust.contents(range(9)) == python.contents(range(9))
    return left


def test_encrypted_files_and_their_replies() -> None:
    tree = Tree()
    tree.create("/z/f", "/z/nested/d/f")
    added = [op for op in tree.ops if isinstance(op, ops.AddOp) and op.xattrs]
    edits = [
        replace(op, client_id=CLIENT, call_id=added.index(op)) if op in added else op
        for op in tree.ops
    ]
    key, other = added[0].xattrs[0], ops.XAttr(ops.XATTR_USER, "a", b"b")
    unusual = [
        replace(added[0], inode_id=30_000, path="/z/two", xattrs=(key, other)),
        replace(added[0], inode_id=30_001, path="/z/bad", xattrs=(replace(key, value=b"?"),)),
        replace(added[0], inode_id=30_002, path="/outside"),
    ]
    assert [op for op in left_to_python(edits + unusual) if isinstance(op, ops.AddOp)] == unusual


@pytest.mark.parametrize("unit", [None, 0, 6])
@pytest.mark.parametrize("length", [999, 1000])
def test_striped_files_whose_units_may_be_reported_early(unit: int | None, length: int) -> None:
    edits: list[ops.EditOp] = [ops.MkdirOp(20_000, "/d", 1, 1, OWNER)]

    def group(block_id: int) -> int:
        return -(2**63) + 16 * (block_id - FIRST_BLOCK_ID + 1)

    for number in range(5):
        for op in written_file(number):
            if number % 2 == 0 and isinstance(op, ops.AddOp):
                edits.append(replace(op, replication=1, erasure_coding_policy_id=1))
            elif number % 2 == 0 and isinstance(op, ops.AllocateBlockIdOp):
                edits.append(replace(op, block_id=group(op.block_id)))
            elif number % 2 == 0 and isinstance(op, (ops.AddBlockOp, ops.CloseOp)):
                groups = tuple(replace(one, block_id=group(one.block_id)) for one in op.blocks)
                edits.append(replace(op, blocks=groups))
            else:
                edits.append(op)
    reported = [] if unit is None else [Block(group(FIRST_BLOCK_ID + 4) + unit, length, 1005)]
    assert not left_to_python(edits, *reported)


def test_no_edit_overtakes_the_times_of_a_file_in_a_snapshot() -> None:
    edits = [ops.MkdirOp(20_000, "/d", 1, 1, OWNER), *written_file(1), *written_file(2)]
    edits += [ops.AllowSnapshotOp("/d"), ops.CreateSnapshotOp("/d", "s", 9)]
    edits += [ops.TimesOp("/d/1", 10, 11), ops.TimesOp("/d/2", -1, 12), ops.TimesOp("/d/1", -1, 13)]
    edits += [ops.DeleteOp("/d/2", 14), *written_file(4)]
    assert ops.TimesOp not in map(type, left_to_python(edits))


@pytest.mark.parametrize(("count", "is_declined"), [(10_000, False), (10_001, True)])
def test_a_run_deletes_at_most_20_000_blocks(count: int, is_declined: bool) -> None:
    edits: list[ops.EditOp] = []
    for number, ids in enumerate((range(10_000), range(10_000, 10_000 + count))):
        file = (f"/{number}", 3, 5, 5, 1000)
        blocks = tuple(Block(FIRST_BLOCK_ID + n, 1000, 1000) for n in ids)
        edits.append(ops.AddOp(20_001 + number, *file, (), OWNER, (), (), "c", "m", True, 0, 0))
        edits.append(ops.CloseOp(0, *file, blocks, OWNER))
    edits += [ops.DeleteOp("/0", 7), ops.DeleteOp("/1", 7)]
    assert left_to_python(edits) == (edits[-1:] if is_declined else [])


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
    assert [state.applied_txid for _ in steps] == [
        ORDINARY.replayed_txns_step,
        2 * ORDINARY.replayed_txns_step,
    ]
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
        draw_default_sizes(seed)
        random, frames = Random(seed), frames_of(2)
        at = random.randrange(len(frames))
        body = frames[at][5:13] + damaged(frames[at][13:-4], random)
        frame = frames[at][:1] + (len(body) + 4).to_bytes(4) + body
        frames[at] = frame + crc32(frame).to_bytes(4)
        assert outcome(frames, extension=True) == outcome(frames, extension=False), seed
