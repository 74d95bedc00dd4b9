"""Driver. Decides on each new connection whether a JournalNode belongs to this cluster (Q11).

Most requests name only the journal, and clusters often have the same name for it. A stranger, which
is a JournalNode of another cluster, would therefore pass on its epoch, lineage and members, and our
writer could depose the writer of that cluster.

hdfsd's JournalNodes name their namespace in their answer. Those of Hadoop and of earlier releases
tell only its creation time. If that equals ours to the millisecond, the cluster is the same. If it
differs, the cause may also be an upgrade, so the check sends newEpoch with epoch 0. A JournalNode
always refuses that, but it compares the namespaces first, and its error shows the result.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from hdfsd.base.config.nameservices import SHARED_EDITS
from hdfsd.base.errors import OtherCluster, RemoteFault
from hdfsd.base.ids import NamespaceInfo, StorageInfo
from hdfsd.journal.rules.members import namespace_of, storage_in
from hdfsd.protocol.rpc.calling.client import Ask
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.storage_info import namespace_message

_MISMATCHES = ("Incompatible namespaceID", "Incompatible clusterID")


class StrangerCheck:
    """The check of the JournalNode at one address. An instance serves as `RpcClient.vet`."""

    def __init__(self, journal_id: str, own: Callable[[], StorageInfo | None]) -> None:
        """`own` returns the storage of this cluster, or None if any JournalNode will do."""
        self._own = own
        self._jid = qjournal.JournalIdProto(identifier=journal_id)
        self._refused: tuple[StorageInfo, int, str] | None = None
        """The last refusal: this cluster's storage information, the other JournalNode's creation
        time, and its message."""

    async def __call__(self, ask: Ask) -> None:
        """Raises OtherCluster for a stranger. A JournalNode that is not formatted or can't answer
        passes, because it refuses the other requests too."""
        if (own := self._own()) is None or not own.namespace_id:
            return
        with suppress(RemoteFault):
            answer = await ask(
                "getJournalCTime", qjournal.GetJournalCTimeRequestProto(jid=self._jid)
            )
            if (theirs := storage_in(answer)) is not None:
                found, wanted = namespace_of(theirs), namespace_of(own)
                why = "" if found == wanted else f"it has namespace {found} instead of {wanted}"
            else:
                why = await self._compare_unnamed(ask, own, answer.resultCTime)
            if why:
                raise OtherCluster(
                    f"this JournalNode belongs to another cluster: {why}. Correct its address in"
                    f" {SHARED_EDITS}, or replace its directory"
                )

    async def _compare_unnamed(self, ask: Ask, own: StorageInfo, ctime_ms: int) -> str:
        """Returns the difference, or "". A stranger that is known gets no further proposal,
        because Hadoop logs each one."""
        if ctime_ms and ctime_ms == own.ctime_ms:
            return ""
        if ctime_ms and self._refused and self._refused[:2] == (own, ctime_ms):
            return self._refused[2]
        info = namespace_message(NamespaceInfo(own, ""))
        try:
            await ask(
                "newEpoch", qjournal.NewEpochRequestProto(jid=self._jid, nsInfo=info, epoch=0)
            )
        except RemoteFault as fault:
            if any(words in fault.message for words in _MISMATCHES):
                self._refused = own, ctime_ms, fault.message.splitlines()[0]
                return self._refused[2]
        return ""
