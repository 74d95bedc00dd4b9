"""One cluster moves its edits from kind to kind with -initializeSharedEdits: to JournalNodes, to a
shared directory, and back to a single NameNode. After each move, Hadoop's NameNode continues."""

from __future__ import annotations

import pytest

from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.support.real.namenode_pair import NameNodePair

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]


def test_the_edits_move_from_kind_to_kind(hadoop: Hadoop) -> None:
    pair = NameNodePair(hadoop)
    pair.start("jn")
    pair.journal = None
    pair.prepare("nn1", "-format", "-nonInteractive")
    pair.check_and_write("/alone").kill()

    pair.move_edits(pair.quorum)
    pair.check_and_write("/hadoop-with-journalnodes", kind=HADOOP).kill()
    with pair.check_and_write("/with-journalnodes"):
        pair.prepare("nn2", "-bootstrapStandby", "-nonInteractive")
    pair.check_and_write("/by-the-other-namenode", "nn2").kill()

    # nn1 lacks the last edits: they come from the JournalNodes.
    pair.journal = directory = f"file://{pair.root}/nas"
    assert f"edits of this NameNode are in {pair.quorum}, but" in pair.refusal("nn1")
    pair.move_edits(directory)
    pair.check_and_write("/hadoop-with-a-directory", kind=HADOOP).kill()

    pair.journal = None
    assert "run `hdfsd namenode -initializeSharedEdits`" in pair.refusal("nn1")
    pair.move_edits(None)
    pair.check_and_write("/hadoop-alone", kind=HADOOP).kill()

    pair.journal = pair.quorum
    pair.start("nn2", kind=HDFSD)
    with pair.processes["nn2"] as standby:
        reason = "its edits were moved to another place"
        standby.wait_for(reason, lambda: pair.becomes_active("nn2") or reason in pair.log("nn2"))
        assert not pair.becomes_active("nn2")
        assert pair.is_running("nn2")
    assert "epoch: -9223372036854775808" in pair.last_words("nn2", HADOOP)
    pair.prepare("nn1", "-initializeSharedEdits", "-force", kind=HADOOP)
    pair.check_and_write("/hadoop-with-journalnodes-again", kind=HADOOP)
