"""Random histories with backups and restores, against a model that remembers everything."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import Block
from hdfsd.base.storage.stamp_gaps import StampGap
from hdfsd.journal.editlog import codec, files, ops, segment
from hdfsd.journal.history.restore_point import not_restored
from hdfsd.journal.rules.durable_edits import RemoteSegment
from hdfsd.namenode.history import ways_back
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.mutate.leases import close_op
from hdfsd.namenode.namespace.state.tables.inode import FILE, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.security.tokens.delegation import TokenLifetimes, TokenRules
from hdfsd.tools.backup import history, restore_plan
from hdfsd.tools.backup.restored_files import journal_files, name_files
from tests.support.saved_namespace import SAVED, saved_files

OWNER = ops.PermissionStatus("u", "g", 0o755)
IMAGE = saved_files()[SAVED.image_file]
FIRST = SAVED.image_txid + 1
ACTIONS = ("create", "append", "append", "truncate", "token", "back_up", "restore", "restore")
STEPS = st.lists(st.tuples(st.sampled_from(ACTIONS), st.integers(0, 9999)), min_size=8, max_size=25)


class Model:
    """A NameNode, and DataNodes that keep every version of every replica."""

    def __init__(self):
        self.now_ms, self.used, self.replicas, self.backups = 1_800_000_000_000, set(), {}, []
        self.start([])
        self.create(0)

    def start(self, edits):
        self.ns, self.edits = Namespace(Limits(), Permission(*OWNER), 1000), []
        self.commit(*edits)

    def commit(self, *edits):
        for op in edits:
            apply(self.ns, op)
            self.edits.append(op)

    def new(self, kind, number):
        assert (kind, number) not in self.used, f"a {kind} is used again"
        self.used.add((kind, number))
        return number

    def write(self, data, block_id=None):
        if block_id is None:
            block_id = self.new("block", self.ns.last_block_id + 1)
            self.commit(ops.AllocateBlockIdOp(block_id))
        block = Block(block_id, len(data), self.new("stamp", self.ns.gen_stamp + 1))
        self.commit(ops.SetGenstampV2Op(block.gen_stamp))
        self.replicas[block] = data
        return block

    def closed_files(self):
        rows = (
            row
            for row in self.ns.rows_by_id()
            if self.ns.kinds[row] == FILE and row not in self.ns.open_files
        )
        return [(row, last) for row in rows if (last := self.ns.blocks.last(row))]

    def create(self, _):
        inode = self.new("inode", self.ns.last_inode_id + 1)
        file = f"/{inode}", 3, 1, 1, 1 << 20
        self.commit(ops.AllocateBlockIdOp(self.new("group", self.ns.last_striped_block_id + 16)))
        self.commit(ops.AddOp(inode, *file, (), OWNER, (), (), "c", "", False, 0, 0))
        self.commit(ops.CloseOp(0, *file, (self.write(b"x" * 30),), OWNER))

    def append(self, choice):
        for row, last in self.closed_files()[choice % 2 :][:1]:
            block = self.write(self.replicas[last] + b"%d" % self.now_ms, last.block_id)
            self.commit(*ways_back.ops_to_restamp(self.ns, row, block))

    def truncate(self, choice):
        for row, last in self.closed_files()[choice % 2 :][:1]:
            block_id = None if ways_back.copies_on_truncate(self.ns) else last.block_id
            block = self.write(self.replicas[last][:-1], block_id)
            self.commit(
                ops.TruncateOp(self.ns.path_of_row(row), "c", "", block.num_bytes, 1, block)
            )
            self.commit(close_op(self.ns, row, (block,), 1))

    def token(self, _):
        rules = TokenRules(self.ns.retained, TokenLifetimes(), "kind")
        if key := rules.due_key(self.now_ms, bytes):
            self.new("master key", key.key_id)
            self.commit(ops.UpdateMasterKeyOp(key))
        token, expiry = rules.next_token("u", "", "", self.now_ms)
        self.new("token", token.sequence_number)
        self.commit(ops.GetDelegationTokenOp(token, expiry))

    def back_up(self, choice):
        """Every third backup is one of an older release, without the NameNode's promise."""
        end = ways_back.clock_id(self.now_ms) if choice % 3 else 0
        self.commit(*(ways_back.ops_to_copy_on_truncate(self.ns) if end else ()))
        span = FIRST, SAVED.image_txid + len(self.edits)
        saved = replace(SAVED, segments=(span,), taken_ms=self.now_ms, appends_end=end)
        data = segment.header() + b"".join(map(codec.encode, self.edits, range(FIRST, 1 << 20)))
        read = {saved.image_file: IMAGE, saved.segment_file(*span): data}.__getitem__
        self.backups.append((saved, read, self.edits[:], []))

    def restore(self, choice):
        if not self.backups:
            return
        saved, read, edits, first_branch = self.backups[choice // 2 % len(self.backups)]
        count = len(edits) if choice % 2 else choice // 7 % len(edits)
        stop = SAVED.image_txid + count
        for *_, branch in self.backups:
            branch[:] = branch or self.replicas
        journal = dict(journal_files(saved, read, stop))
        listed, names = manifest_of(journal), dict(name_files(saved, read, stop))
        whole = manifest_of(dict(journal_files(saved, read, saved.last_txid)))
        assert bool(not_restored(stop, {"a": listed, "b": listed, "c": whole}, {})) == (
            count < len(edits)
        )
        assert all(names[name] == journal[name] for name in journal if files.parse_segment(name))
        restored = replace(saved, segments=[(one.first_txid, one.last_txid) for one in listed])
        found = history.transactions(restored, lambda name: journal[name.rpartition("/")[2]])
        self.start([op for op, _ in found])
        assert self.edits[:count] == edits[:count]
        for durable in (choice % 13, None):  # The first active NameNode fails after some edits.
            if ways_back.is_pending(self.ns):
                self.now_ms += 1000
                self.commit(*ways_back.ops_to_skip(self.ns, self.now_ms, b"key")[:durable])
        self.check_replicas(first_branch if saved.appends_end and count == len(edits) else ())

    def check_replicas(self, promised):
        gaps = ways_back.gaps_of(self.ns)
        for _, stored in self.closed_files():
            for replica, data in self.replicas.items():
                if replica.block_id != stored.block_id:
                    continue
                if any(gap.extends(replica, stored) for gap in gaps):
                    assert data.startswith(self.replicas[stored]), "a file has other bytes"
                elif replica in promised:
                    assert not any(replica.gen_stamp in gap for gap in gaps[-1:]), "a file is lost"


def manifest_of(journal):
    found = filter(None, map(files.parse_segment, sorted(journal)))
    return [RemoteSegment(one.first_txid, one.last_txid, True) for one in found]


def play(steps):
    model = Model()
    for action, choice in steps:
        model.now_ms += 60_000
        getattr(model, action)(choice)


@settings(max_examples=150, deadline=None)
@given(STEPS)
def test_no_id_is_used_again_and_no_file_has_other_bytes(steps):
    play(steps)


@pytest.mark.parametrize(
    ("owner", "name", "mistake", "failure"),
    [
        (ways_back, "_beyond", lambda counter, _: counter + (1 << 30), "used again|other bytes"),
        (ways_back, "_ops_to_skip_tokens", lambda *_: [], "used again"),
        (ways_back, "copies_on_truncate", lambda _: False, "other bytes|is lost"),
        pytest.param(
            restore_plan, "transactions", lambda *_: (), "other bytes", marks=pytest.mark.soak
        ),
        (StampGap, "extends", lambda *_: False, "is lost"),
    ],
)
@pytest.mark.planted
def test_the_model_finds_a_planted_bug(monkeypatch, owner, name, mistake, failure):
    monkeypatch.setattr(owner, name, mistake)
    search = settings(
        max_examples=5000,
        deadline=None,
        derandomize=True,
        phases=[Phase.generate],
        report_multiple_bugs=False,
    )
    with pytest.raises(AssertionError, match=failure):
        search(given(STEPS)(play))()
