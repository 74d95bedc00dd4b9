"""A journal comes back from an older copy. No NameNode continues on it, and the cure works."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.interop.hadoop import NAMENODES, NAMESERVICE, without_jars
from tests.support.real.namenode_pair import NameNodePair
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system


def test_a_journal_from_within_the_open_segment(tmp_path: Path) -> None:
    with NameNodePair(without_jars(tmp_path)) as pair:
        journal, older = pair.directory("jn"), tmp_path / "older"
        pair.start("jn")
        pair.prepare("nn1", "-format")
        pair.lead("nn1")
        pair.prepare("nn2", "-bootstrapStandby")
        shutil.copytree(journal, older)
        pair.client("nn1").mkdirs("/after", 0o755, True)
        pair.stop("nn1")
        pair.launch("nn2")  # A standby records what it has read while it runs.
        seen = pair.directory("nn2") / "current/seen_txid"
        wait_for("the standby's record", lambda: int(seen.read_text()) == 3)
        pair.kill("nn2", "jn")
        shutil.rmtree(journal)
        older.rename(journal)

        pair.start("jn")
        for said in map(pair.last_words, NAMENODES):
            assert "ends at transaction 1, but this NameNode has seen transaction 3" in said
        cure = ("-initializeSharedEdits", "-force")
        assert "the NameNode that was active last" in pair.refusal("nn2", *cure)
        pair.prepare("nn1", *cure)
        assert any((journal / NAMESERVICE / "before-format").glob("edits_*"))
        pair.lead("nn2")
        assert pair.client("nn2").get_file_info("/after").isdir
