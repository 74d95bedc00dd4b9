"""NameJournalStatus. The texts are from NameNodes of Hadoop 3.4.1."""

from __future__ import annotations

from hdfsd.base.config.nameservices import parse_shared_edits
from hdfsd.base.ids import NodeId, TxId
from hdfsd.base.ports.journal import JournalHealth
from hdfsd.daemons.web.namenode.beans.namenode_beans import journal_rows, shared_stream

QUORUM = parse_shared_edits("k", "qjournal://127.0.0.1:10882;jn2:8485/mycluster")


def health(acked: int, lag: int = 0, *, in_sync: bool = True) -> JournalHealth:
    return JournalHealth(NodeId("127.0.0.1:10882"), TxId(acked), lag, 7, 0, in_sync, "")


def test_an_active_namenode() -> None:
    rows = journal_rows(QUORUM, ["/d"], ["/e"], first_txid=15, health=[health(15)])
    assert rows == [
        {
            "manager": "QJM to [127.0.0.1:10882, jn2:8485]",
            "stream": "Writing segment beginning at txid 15. \n127.0.0.1:10882 (Written txid 15)",
            "disabled": "false",
            "required": "true",
        },
        {
            "manager": "FileJournalManager(root=/d)",
            "stream": "EditLogFileOutputStream(/d/current/edits_inprogress_0000000000000000015)",
            "disabled": "false",
            "required": "false",
        },
        {
            "manager": "FileJournalManager(root=/e)",
            "stream": "Failed",
            "disabled": "true",
            "required": "false",
        },
    ]


def test_a_standby_only_reads_the_shared_journal() -> None:
    (row,) = journal_rows(QUORUM, ["/d"], [], first_txid=None, health=())
    assert (row["stream"], row["required"]) == ("open for read", "true")


def test_journals_that_lag() -> None:
    late, new, lost = health(5, 2), health(0, 2), health(5, 2, in_sync=False)
    text = shared_stream(1, [late, new, lost])
    assert text.partition("\n")[2] == (
        "127.0.0.1:10882 (Written txid 5 (2 txns/7ms behind)), "
        "127.0.0.1:10882 (Written txid 0 (never written), "
        "127.0.0.1:10882 (Written txid 5 (2 txns/7ms behind) (will try to re-sync on next segment))"
    )
