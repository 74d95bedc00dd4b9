"""A committed txid that no copy reaches is ignored only beside a majority of others (R5)."""

from __future__ import annotations

import itertools

from hdfsd.base.ids import Epoch, NodeId, TxId
from hdfsd.journal.quorum.recovery import PrepareAnswer, SegmentCopy, outvote


def test_every_mix_of_right_and_wrong_claims() -> None:
    copy = SegmentCopy(TxId(1), TxId(5), False)
    for right, wrong in itertools.product(range(1, 5), range(4)):
        claims = [5] * right + [6] * wrong
        answers = [
            PrepareAnswer(NodeId(str(n)), copy, Epoch(0), Epoch(1), TxId(claim))
            for n, claim in enumerate(claims)
        ]
        highest = max(answer.committed_txid for answer in outvote(answers, needed=3))
        assert highest == (5 if right >= 3 else max(claims))


def test_short_copies_do_not_refute_a_claim_that_the_best_copy_reaches() -> None:
    answers = [
        PrepareAnswer(NodeId(name), SegmentCopy(TxId(1), last, False), Epoch(0), Epoch(1), last)
        for name, last in zip("abc", map(TxId, (5, 5, 9)))
    ]
    assert outvote(answers, needed=2) == answers
