"""Driver. Upgrades, finalizes and rolls back a journal (QuorumJournalManager).

All JournalNodes must take part: one that misses a step would later have a state of its own.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from hdfsd.base.errors import IOFault, QuorumLost
from hdfsd.base.ids import NamespaceInfo, NodeId
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.storage_info import storage_message


class QuorumUpgrade:
    """The implementation of ports.journal_upgrade.JournalUpgrade for `qjournal://` addresses."""

    def __init__(self, channels: JournalChannels) -> None:
        self._channels = channels

    async def ctime_ms(self) -> int:
        answers = await self._ask_all(
            "getJournalCTime",
            qjournal.GetJournalCTimeRequestProto(),
            "Could not get ctime of one or more JournalNodes",
        )
        found: dict[NodeId, int] = {
            journal: answer.resultCTime for journal, answer in answers.items()
        }
        if len(set(found.values())) > 1:
            raise IOFault(
                f"Results differed for getJournalCTime: {_listed(found)}. An upgrade or a rollback"
                " of the JournalNodes was interrupted: restart them, then run"
                " `hdfsd namenode -rollback`"
            )
        return next(iter(found.values()))

    async def pre_upgrade(self) -> None:
        await self._locate()
        if self._channels.nodes.membership.target:
            raise IOFault(
                "A change of the JournalNodes is unfinished: start the NameNodes without -upgrade,"
                " and run `hdfsd journal resume` or `hdfsd journal undo`"
            )
        await self._ask_all(
            "doPreUpgrade",
            qjournal.DoPreUpgradeRequestProto(),
            "Could not do pre-upgrade of one or more JournalNodes",
        )

    async def upgrade(self, info: NamespaceInfo) -> None:
        await self._ask_all(
            "doUpgrade",
            qjournal.DoUpgradeRequestProto(sInfo=storage_message(info.storage)),
            "Could not perform upgrade of one or more JournalNodes",
        )

    async def finalize(self) -> None:
        await self._ask_all(
            "doFinalize",
            qjournal.DoFinalizeRequestProto(),
            "Could not finalize one or more JournalNodes",
        )

    async def can_roll_back(self, target_layout_version: int) -> bool:
        """Returns whether any JournalNode can roll back.

        The nodes may differ after an interrupted step. A node without a previous state has already
        returned to that state, or `ctime_ms` reveals the difference later.
        """
        storage = storage_message(self._channels.namespace.storage)
        answers = await self._ask_all(
            "canRollBack",
            qjournal.CanRollBackRequestProto(
                storage=storage, prevStorage=storage, targetLayoutVersion=target_layout_version
            ),
            "Could not check if roll back possible for one or more JournalNodes",
        )
        return any(answer.canRollBack for answer in answers.values())

    async def roll_back(self) -> None:
        await self._ask_all(
            "doRollback",
            qjournal.DoRollbackRequestProto(),
            "Could not perform rollback of one or more JournalNodes",
        )

    async def undo_pre_upgrade(self) -> str:
        return "Restart the JournalNodes, which undoes the part of the upgrade that they did"

    async def close(self) -> None:
        await self._channels.close()

    async def _locate(self) -> None:
        with suppress(QuorumLost):  # The request that follows reports each missing JournalNode.
            await self._channels.locate(self._channels.settings.operations_ms)

    async def _ask_all(self, method: str, request: Message, failure: str) -> Mapping[NodeId, Any]:
        """Returns the reply of every JournalNode."""
        await self._locate()
        channels, timeout_ms = self._channels, self._channels.settings.operations_ms
        votes = await channels.counter.collect(
            channels.requests.read_all(method, request, timeout_ms), timeout_ms
        )
        reasons = votes.reasons(f"no answer in {timeout_ms} ms")
        if reasons:
            raise IOFault(f"{failure}. {_listed(reasons)}")
        return votes.answers


def _listed(values: Mapping[Any, object]) -> str:
    return "; ".join(f"{journal}: {value}" for journal, value in values.items())
