"""A journal comes back from an older copy. No NameNode continues on it, and the cure works."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.interop.hadoop import write_conf
from tests.support.real.namenode_pair import SERVICE, NameNodePair
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process, Processes
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system


def test_a_journal_from_within_the_open_segment(processes: Processes, tmp_path: Path) -> None:
    site, (rpc, http) = NameNodePair(tmp_path), free_ports(2)
    journal, older = tmp_path / "jn", tmp_path / "older"
    values = {
        "dfs.journalnode.edits.dir": str(journal),
        "dfs.journalnode.rpc-address": f"{HOST}:{rpc}",
        "dfs.journalnode.http-address": f"{HOST}:{http}",
    }
    journal_conf = write_conf(tmp_path / "conf-jn", {}, values)
    confs = {node: site.conf(f"qjournal://{HOST}:{rpc}/{SERVICE}", node) for node in site.rpc}

    def journalnode() -> Process:
        process = processes.hdfsd("jn", "--config", journal_conf, "journalnode")
        process.wait_for_port(rpc)
        return process

    def namenode(node: str) -> Process:
        return processes.hdfsd(node, "--config", confs[node], "namenode")

    def refuses(node: str) -> str:
        with namenode(node) as process:
            wait_for("its end", lambda: site.becomes_active(node) or process.poll() is not None)
        return process.output()

    with journalnode():
        assert site.run(confs["nn1"], "-format") == ""
        with namenode("nn1") as active:
            site.wait_until_active("nn1")
            assert site.run(confs["nn2"], "-bootstrapStandby") == ""
            shutil.copytree(journal, older)
            site.client("nn1").mkdirs("/after", 0o755, True)
            active.stop()
        with namenode("nn2"):  # A standby records what it has read while it runs.
            seen = tmp_path / "nn2/current/seen_txid"
            wait_for("the standby's record", lambda: int(seen.read_text()) == 2)
    shutil.rmtree(journal)
    older.rename(journal)

    with journalnode():
        for node in confs:
            assert "ends at transaction 1, but this NameNode has seen transaction 2" in refuses(
                node
            )
        cure = ("-initializeSharedEdits", "-force")
        assert "the NameNode that was active last" in site.run(confs["nn2"], *cure)
        assert site.run(confs["nn1"], *cure) == ""
        assert any((journal / SERVICE / "before-format").glob("edits_*"))
        with namenode("nn2"):
            site.wait_until_active("nn2")
            assert site.client("nn2").get_file_info("/after").isdir
