"""Configurations that would let two NameNodes write, and safe ones that look similar."""

from __future__ import annotations

import pytest

from hdfsd.base.config.checks.single_writer import check_single_writer
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import local_namenode
from hdfsd.base.errors import ConfigError

JOURNAL = "qjournal://j1:8485;j2:8485;j3:8485/ns"
EDITS = "dfs.namenode.shared.edits.dir"
PAIR = {
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "nn1,nn2",
    "dfs.namenode.rpc-address.ns.nn1": "h1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "h2:8020",
    "dfs.namenode.name.dir": "file:///data/name",
}
HA = PAIR | {EDITS: JOURNAL}
ALONE = {"fs.defaultFS": "hdfs://h1:8020"}


def check(values: dict[str, str], host: str) -> None:
    """Runs the check that the NameNode on `host` runs at startup."""
    conf = Configuration.parse([], values)
    check_single_writer(conf, *local_namenode(conf, host.__eq__), host.__eq__)


def without(values: dict[str, str], *keys: str) -> dict[str, str]:
    return {key: value for key, value in values.items() if key not in keys}


ONE = without(PAIR, "dfs.namenode.rpc-address.ns.nn2") | {"dfs.ha.namenodes.ns": "nn1"}
NO_IDS = without(PAIR, "dfs.ha.namenodes.ns")
REMOTE = without(PAIR, "dfs.nameservices") | {"dfs.namenode.rpc-address.ns.nn1": "h3:8020"}
REFUSED = {
    "a list that has this machine": (ALONE | without(PAIR, "dfs.nameservices"), "h1", ["beside"]),
    "a list that clients use": (
        REMOTE | {"fs.defaultFS": "hdfs://ns", "dfs.namenode.rpc-address": "h1:8020"},
        "h1",
        ["beside"],
    ),
    "one id, but two addresses": (
        ALONE | without(PAIR, "dfs.nameservices") | {"dfs.ha.namenodes.ns": "nn1"},
        "h1",
        ["beside"],
    ),
    "no shared edits": (PAIR, "h1", [f"{EDITS} is not set for nn1", "write qjournal://"]),
    "a misspelt key": (
        PAIR | {"dfs.namenode.shared.edit.dir": JOURNAL},
        "h1",
        [f"{EDITS} is not set", "dfs.namenode.shared.edit.dir is set instead"],
    ),
    "another misspelt key": (
        PAIR | {"dfs.namenode.shared.edits.dirs": JOURNAL},
        "h2",
        [f"{EDITS} is not set for nn2", "dfs.namenode.shared.edits.dirs is set instead"],
    ),
    "an empty value": (PAIR | {EDITS: " "}, "h1", [f"{EDITS} is not set"]),
    "a suffix that fits no id": (
        PAIR | {f"{EDITS}.ns.nn3": JOURNAL},
        "h1",
        [f"{EDITS} is not set for nn1", f"{EDITS}.ns.nn3 is set instead"],
    ),
    "a suffix that fits no nameservice": (
        PAIR | {f"{EDITS}.sn": JOURNAL},
        "h1",
        [f"{EDITS}.sn is set instead"],
    ),
    "set for the other NameNode only": (
        PAIR | {f"{EDITS}.ns.nn1": JOURNAL},
        "h2",
        [f"{EDITS} is not set for nn2", f"{EDITS}.ns.nn1 is set instead"],
    ),
    "another journal id": (
        HA | {f"{EDITS}.ns.nn2": JOURNAL + "2"},
        "h1",
        [f"{EDITS} is QJM to", "for nn1 and", "for nn2", "write the same value"],
    ),
    "quorums that need not meet": (
        HA | {f"{EDITS}.ns.nn2": "qjournal://j1:8485;j4:8485;j5:8485/ns"},
        "h2",
        ["j4:8485", "write the same value"],
    ),
    "another shared directory": (
        PAIR | {f"{EDITS}.ns.nn1": "/nas/1", f"{EDITS}.ns.nn2": "/nas/2"},
        "h1",
        ["/nas/1 for nn1", "/nas/2 for nn2", "write the same value"],
    ),
    "a directory that is not shared": (
        PAIR | {EDITS: "file:///data/name/"},
        "h1",
        [f"{EDITS}='/data/name' is a directory of nn1 alone"],
    ),
    "the same directory with another spelling": (
        PAIR | {EDITS: "/data/name", "dfs.namenode.name.dir": "file:///data//name"},
        "h1",
        [f"{EDITS}='/data/name' is a directory of nn1 alone"],
    ),
    "one id": (
        PAIR | {"dfs.ha.namenodes.ns": "nn1"},
        "h1",
        ["dfs.ha.namenodes.ns='nn1' names no second NameNode", f"set {EDITS}"],
    ),
    "one id twice": (
        PAIR | {"dfs.ha.namenodes.ns": "nn1,nn1", "dfs.ha.namenode.id": "nn1"},
        "h1",
        ["names no second NameNode"],
    ),
    "one id and a controller": (
        ONE | {"dfs.ha.automatic-failover.enabled": "true"},
        "h1",
        ["names no second NameNode"],
    ),
    "a JournalNode of each machine": (
        PAIR | {EDITS: "qjournal://localhost:8485;j2:8485;j3:8485/ns"},
        "h1",
        [f"{EDITS} names localhost:8485, which is another JournalNode for nn2 on h2"],
    ),
    "a loopback address": (
        PAIR | {EDITS: "qjournal://127.0.0.1:8485/ns"},
        "h2",
        ["127.0.0.1:8485, which is another JournalNode for nn1 on h1"],
    ),
    "no id": (PAIR | {"dfs.ha.namenodes.ns": ""}, "h1", ["dfs.ha.namenodes.ns='' names no"]),
    "ids of another nameservice": (
        NO_IDS | {"dfs.ha.namenodes.sn": "nn1,nn2"},
        "h1",
        ["dfs.ha.namenodes.ns is not set, but dfs.ha.namenodes.sn='nn1,nn2' is"],
    ),
    "addresses of NameNodes without ids": (
        NO_IDS,
        "h1",
        ["dfs.ha.namenodes.ns is not set, but dfs.namenode.rpc-address.ns.nn1='h1:8020' is"],
    ),
    "a nameservice that is not listed": (
        ALONE | without(PAIR, "dfs.nameservices"),
        "h1",
        ["dfs.ha.namenodes.ns='nn1,nn2' is", "write dfs.nameservices="],
    ),
    "shared edits without HA": (ALONE | {EDITS: JOURNAL}, "h1", [f"but {EDITS}='qjournal://"]),
    "a copied id": (
        HA | {"dfs.ha.namenode.id": "nn1"},
        "h2",
        ["dfs.ha.namenode.id='nn1', but this machine has the address of nn2 (h2:8020): write nn2"],
    ),
}


@pytest.mark.parametrize("case", REFUSED)
def test_a_second_writer_is_refused(case: str) -> None:
    values, host, parts = REFUSED[case]
    with pytest.raises(ConfigError) as caught:
        check(values, host)
    told = str(caught.value)
    assert "\n" not in told
    assert [part for part in parts if part not in told] == [], told


ACCEPTED = {
    "a pair": HA,
    "one id and nothing of another NameNode": ONE,
    "all on one machine": HA
    | {
        EDITS: "qjournal://localhost:8485/ns",
        "dfs.namenode.rpc-address.ns.nn1": "127.0.0.1:8020",
        "dfs.namenode.rpc-address.ns.nn2": "localhost:8021",
        "dfs.ha.namenode.id": "nn1",
    },
    "the same journal in another order": HA
    | {f"{EDITS}.ns.nn2": "qjournal://j3;j2:8485;j1:8485/ns"},
    "each machine's file has its own value": PAIR | {f"{EDITS}.ns.nn1": JOURNAL},
    "a shared directory": PAIR | {EDITS: "file:///nas/edits"},
    "no HA": ALONE,
    "a leftover list of one NameNode": ALONE | without(ONE, "dfs.nameservices"),
    "a leftover empty list": ALONE | {"dfs.ha.namenodes.former": ""},
    "the list of another cluster": ALONE | REMOTE,
    "one id and a journal": HA | {"dfs.ha.namenodes.ns": "nn1"},
    "an id behind an address that no machine has": HA | {"dfs.ha.namenode.id": "nn2"},
    "no HA beside a nameservice with HA": {
        "dfs.nameservices": "ns,old",
        "dfs.nameservice.id": "old",
        "dfs.namenode.rpc-address.old": "h1:8020",
        **without(PAIR, "dfs.nameservices"),
    },
}


@pytest.mark.parametrize("case", ACCEPTED)
def test_what_can_have_one_writer_only_is_accepted(case: str) -> None:
    host = "elsewhere" if "no machine" in case else "h1"
    check(ACCEPTED[case], host)
