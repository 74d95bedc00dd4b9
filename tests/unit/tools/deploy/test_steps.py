"""The decisions of `hdfsd prepare`."""

from __future__ import annotations

from itertools import product

import pytest

from hdfsd.tools.deploy.steps import (
    Action,
    Content,
    NameNodeFacts,
    Unknown,
    journalnode_step,
    namenode_step,
)

EMPTY, DATA, SILENT = Content.EMPTY, Content.DATA, Unknown("connection refused")


def test_a_namenode_formats_in_only_one_of_all_situations() -> None:
    answers = (EMPTY, DATA, SILENT)
    situations = [
        NameNodeFacts(
            own=own,
            is_first=is_first,
            peers={"nn2": peer},
            journal=journal,
            election=election,
            other_data=other,
        )
        for own, is_first, peer, journal, election, other in product(
            Content, (True, False), (DATA, SILENT), answers, answers, ((), ("/data",))
        )
    ]
    formatting = [one for one in situations if namenode_step(one).action is Action.FORMAT]
    assert formatting == [NameNodeFacts(own=EMPTY, peers={"nn2": SILENT})]
    copying = [one for one in situations if namenode_step(one).action is Action.COPY]
    assert copying == [s for s in situations if s.own is EMPTY and s.peers["nn2"] is DATA]


@pytest.mark.parametrize(
    ("facts", "action", "reason"),
    [
        (NameNodeFacts(own=DATA, peers={}), Action.NOTHING, "hold a namespace"),
        (NameNodeFacts(own=Content.INCOMPLETE, peers={}), Action.REFUSE, "no complete namespace"),
        (NameNodeFacts(own=EMPTY, peers={}), Action.FORMAT, "no namespace yet"),
        (NameNodeFacts(own=EMPTY, peers={}, other_data=("/d",)), Action.REFUSE, "exists in /d."),
        (NameNodeFacts(own=EMPTY, peers={}, journal=SILENT), Action.WAIT, "connection refused"),
        (NameNodeFacts(own=EMPTY, peers={}, election=SILENT), Action.WAIT, "the lock service"),
        (NameNodeFacts(own=EMPTY, peers={"b": SILENT}, journal=DATA), Action.WAIT, "NameNode b"),
        (NameNodeFacts(own=EMPTY, peers={"a": SILENT}, is_first=False), Action.WAIT, "NameNode a"),
    ],
)
def test_the_step_of_a_namenode_has_a_reason(
    facts: NameNodeFacts, action: Action, reason: str
) -> None:
    step = namenode_step(facts)
    assert step.action is action
    assert reason in step.reason


@pytest.mark.parametrize(
    ("own", "peers", "runs", "action"),
    [
        (DATA, (SILENT, SILENT), False, Action.NOTHING),
        (EMPTY, (SILENT, EMPTY), False, Action.NOTHING),
        (EMPTY, (DATA, SILENT), False, Action.WAIT),
        (EMPTY, (DATA, EMPTY), False, Action.WAIT),
        (EMPTY, (DATA, DATA), True, Action.WAIT),
        (EMPTY, (DATA, DATA), False, Action.COPY),
        (EMPTY, (DATA, DATA, DATA, SILENT), False, Action.COPY),
    ],
)
def test_an_empty_journal_is_copied_from_enough_peers(
    own: Content, peers: tuple[Content | Unknown, ...], runs: bool, action: Action
) -> None:
    named = {f"jn{number}": peer for number, peer in enumerate(peers)}
    assert journalnode_step(own, named, runs=runs).action is action
