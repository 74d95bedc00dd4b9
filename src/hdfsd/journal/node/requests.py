"""Core. Lists the requests that go through a journal's queue, and turns a request into effects."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from hdfsd.base.errors import RemoteFault
from hdfsd.journal.node import maintenance, membership
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import Effect, Refuse, Reply
from hdfsd.journal.node.maintenance import (
    AdoptStorage,
    CaughtUp,
    CorrectCommitted,
    FollowPeer,
    InstallSegment,
    MarkDiverged,
    VerifySegment,
)
from hdfsd.protocol.wire.messages import Message

Request = (
    Message
    | InstallSegment
    | FollowPeer
    | MarkDiverged
    | AdoptStorage
    | CaughtUp
    | VerifySegment
    | CorrectCommitted
    | membership.Survey
)

REQUESTS: Mapping[str, Callable[[Acceptor, Any, list[Effect]], Message]] = {
    "journal": Acceptor.journal,
    "heartbeat": Acceptor.heartbeat,
    "new_epoch": Acceptor.new_epoch,
    "start_log_segment": Acceptor.start_log_segment,
    "finalize_log_segment": Acceptor.finalize_log_segment,
    "purge_logs": Acceptor.purge_logs,
    "prepare_recovery": Acceptor.prepare_recovery,
    "accept_recovery": Acceptor.accept_recovery,
    "discard_segments": Acceptor.discard_segments,
    "format": maintenance.format_journal,
    "do_pre_upgrade": maintenance.do_pre_upgrade,
    "do_upgrade": maintenance.do_upgrade,
    "do_finalize": maintenance.do_finalize,
    "do_rollback": maintenance.do_rollback,
    "survey": membership.survey,
    "store_membership": membership.store_membership,
    "join_journal": membership.join_journal,
    "follow_peer": maintenance.follow_peer,
    "mark_diverged": maintenance.mark_diverged,
    "install_segment": maintenance.install_segment,
    "adopt_storage": maintenance.adopt_storage,
    "caught_up": maintenance.caught_up,
    "verify_segment": maintenance.verify_segment,
    "correct_committed": maintenance.correct_committed,
}
"""The function that handles each request, by the name of its RPC handler."""


def step(acceptor: Acceptor, method: str, request: Request) -> list[Effect]:
    """Returns the effects of a request in the order in which they must become durable.

    `method` is a key of REQUESTS. The last effect is a Reply or Refuse. If an effect fails,
    `acceptor` is ahead of the disk: discard it and load the state again.
    """
    effects: list[Effect] = []
    try:
        effects.append(Reply(REQUESTS[method](acceptor, request, effects)))
    except RemoteFault as fault:
        effects.append(Refuse(fault))
    return effects
