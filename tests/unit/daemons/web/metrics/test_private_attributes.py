from __future__ import annotations

from typing import Any

import pytest

from hdfsd.daemons.web.metrics.private_attributes import public_attributes


@pytest.mark.parametrize(
    ("bean", "private"),
    [
        ("Hadoop:service=NameNode,name=NameNodeInfo", {"CorruptFiles": '["blk_1 /alice"]'}),
        ("hdfsd:service=NameNode,name=OpenFiles", {"DamagedFiles": ["/alice"]}),
        ("hdfsd:service=NameNode,name=PlainRules", {"LastCrash": "KeyError: /alice"}),
        ("hdfsd:type=OutsideServices", {"LDAP": {"Reason": "uid=alice", "FailingMillis": 1}}),
        ("Hadoop:service=ipc.8020,name=DecayRpcScheduler", {"CallVolumeSummary": '{"alice":1}'}),
    ],
)
def test_a_private_attribute_keeps_its_type(bean: str, private: dict[str, Any]) -> None:
    shown = public_attributes(bean, {"Count": 1, "Caller(alice).Volume": 1, **private})
    assert "alice" not in str(shown)
    assert (shown["Count"], shown["Withheld"]) == (1, [*private])
    assert all(type(shown[name]) is type(value) for name, value in private.items())


def test_empty_attributes_and_the_files_of_the_namenode_are_not_withheld() -> None:
    empty, own = {"DamagedFiles": [], "LastCrash": ""}, {"DamagedFiles": ["/data/fsimage_1"]}
    assert public_attributes("hdfsd:service=NameNode,name=OpenFiles", empty) == empty
    assert public_attributes("hdfsd:service=NameNode,name=Checkpoints", own) == own
