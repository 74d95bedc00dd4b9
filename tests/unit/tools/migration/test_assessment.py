"""The lists of refusals and differences."""

from __future__ import annotations

from hdfsd.tools.migration import assessment
from hdfsd.tools.migration.image_survey import Survey
from hdfsd.tools.migration.steps import own_nameservices
from tests.support.fakes.described_cluster import settings


def test_all_refusals_are_listed_at_once() -> None:
    keys = {
        "dfs.namenode.inode.attributes.provider.class": "org.example.Ranger",
        "dfs.block.replicator.classname": "org.example.Placement",
        "dfs.ha.fencing.methods": "org.example.Fencer",
        "dfs.replication": "three",
    }
    refused = assessment.refused_settings(settings(**keys))
    assert [sum(value in text for text in refused) for value in keys.values()] == [1, 1, 1, 1]


def test_warnings_are_differences() -> None:
    keys = {"dfs.namenode.snapshot.deletion.ordered": "true"}
    conf = settings(**keys)
    assert assessment.refused_settings(conf) == []
    ignored, tailing = assessment.different_settings(conf, own_nameservices(conf))
    assert "A snapshot is deleted at once" in ignored
    assert tailing.startswith("dfs.ha.tail-edits.in-progress")


def test_settings_of_a_newer_hadoop_are_differences() -> None:
    keys = {
        "hadoop.security.sasl.mechanism": "SCRAM-SHA-256",
        "dfs.namenode.feature.of.tomorrow": "true",
        "hadoop.security.secret-manager.key-generator.algorithm": "HmacSHA256",
        "fs.gs.project.id": "project",
        "yarn.acl.enable": "true",
    }
    texts = assessment.different_settings(settings(**keys), [])
    assert [sum(key in text for text in texts) for key in keys] == [1, 1, 0, 0, 0]


def test_a_site_on_hadoop_2_learns_that_its_clients_will_miss_acls() -> None:
    images = Survey(-63, acls=4), Survey(-63), Survey(-64, acls=4)
    texts = ["".join(assessment.different_contents(image)) for image in images]
    assert "with an ACL: 4" in texts[0]
    assert not any("ACL" in text for text in texts[1:])


def test_contents() -> None:
    assert [*assessment.refused_contents(Survey(-67))] == []
    assert [*assessment.different_contents(Survey(-67))] == []
    image = Survey(-66, provided=2, unknown_codecs=("HHXOR-6-3-64k",), is_upgrading=True)
    codec, upgrade = assessment.refused_contents(image)
    provided, layout = assessment.different_contents(image)
    assert "HHXOR-6-3-64k" in codec
    assert "finalize" in upgrade
    assert "PROVIDED: 2" in provided
    assert "a downgrade" in layout


def test_tailing_of_open_segments_endangers_a_rollback() -> None:
    conf = settings(**{"dfs.ha.tail-edits.in-progress": "true"})
    assert [*assessment.obstacles_to_rollback(conf, Survey(-66))]
    assert not [*assessment.obstacles_to_rollback(conf, Survey(-67))]
    assert not [*assessment.obstacles_to_rollback(settings(), Survey(-66))]


def test_a_lasting_default_directory_is_named_for_the_way_out() -> None:
    conf = settings(dfs__namenode__name__dir=None)
    assert not any("name.dir" in text for text in assessment.different_settings(conf, []))
    lasting = conf.with_defaults({"dfs.namenode.name.dir": "/home/ann/name"})
    assert "hdfsd uses /home/ann/name" in assessment.different_settings(lasting, [])[-1]


def test_a_closed_election_is_named_for_the_way_out() -> None:
    def is_named(**keys: str) -> bool:
        conf = settings(**{"dfs.ha.automatic-failover.enabled": "true"}, **keys)
        return any("JAAS" in text for text in assessment.different_settings(conf, []))

    secure = {"hadoop.security.authentication": "kerberos"}
    assert is_named(**secure)
    assert not is_named()
    assert not is_named(**secure, **{"ha.zookeeper.acl": "world:anyone:rwcda"})
