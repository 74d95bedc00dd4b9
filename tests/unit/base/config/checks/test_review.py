"""Settings that hdfsd can't obey: guards stop the daemon, the others are listed in one warning."""

from __future__ import annotations

import pytest

from hdfsd.base.config.checks.review import Daemon, Review, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import HADOOP_KEYS, Effect


def reviewed(daemon: Daemon = Daemon.NAMENODE, **keys: str) -> Review:
    conf = Configuration.parse([], {name.replace("__", "."): v for name, v in keys.items()})
    return review(conf, daemon)


GUARDS = {
    "dfs.namenode.hosts.provider.classname": "org.example.Hosts",
    "hadoop.http.filter.initializers": "org.example.Filter",
    "dfs.namenode.inode.attributes.provider.class": "org.example.Rules",
    "net.topology.node.switch.mapping.impl": "org.example.Racks",
}


@pytest.mark.parametrize("key", GUARDS)
def test_a_protection_that_is_not_built_stops_the_namenode(key: str) -> None:
    conf = Configuration.parse([], {key: GUARDS[key]})
    (refusal,) = review(conf, Daemon.NAMENODE).refusals
    assert refusal.startswith(f"{key}={GUARDS[key]} (-D) is not implemented: ")
    assert HADOOP_KEYS[key].note in refusal
    assert refusal.endswith(f"hdfsd.unprotected.accepted={key}")


@pytest.mark.parametrize("key", GUARDS)
def test_it_starts_without_the_protection_when_the_user_accepts_that(key: str) -> None:
    accepted = {key: GUARDS[key], "hdfsd.unprotected.accepted": f"dfs.other, {key}"}
    found = review(Configuration.parse([], accepted), Daemon.NAMENODE)
    assert found.refusals == ()
    (warning,) = found.warnings
    assert warning.startswith("running without protection")
    assert key in warning


@pytest.mark.parametrize(
    ("daemon", "key", "value"),
    [
        (Daemon.NAMENODE, "dfs.namenode.send.qop.enabled", "true"),
        (Daemon.NAMENODE, "dfs.namenode.authorization.provider.class", "org.example.Rules"),
        (Daemon.DATANODE, "dfs.data.transfer.saslproperties.resolver.class", "org.example.Levels"),
        (Daemon.DATANODE, "dfs.encrypt.data.overwrite.downstream.derived.qop", "true"),
        (Daemon.JOURNALNODE, "hadoop.security.saslproperties.resolver.class", "org.example.Levels"),
    ],
)
def test_some_guards_stop_only_a_secure_cluster(daemon: Daemon, key: str, value: str) -> None:
    found = reviewed(daemon, **{key: value})
    assert (found.refusals, found.ignored) == ((), (f"{key} (-D)",))
    for secure in (
        {"hadoop.security.authentication": "kerberos"},
        {"dfs.encrypt.data.transfer": "true"},
    ):
        (refusal,) = reviewed(daemon, **{key: value}, **secure).refusals
        assert refusal.startswith(f"{key}={value} (-D) is not implemented: ")
        accepted = {"hdfsd.unprotected.accepted": next(iter(secure))}
        assert reviewed(daemon, **{key: value}, **secure, **accepted).refusals == ()


@pytest.mark.parametrize(
    ("key", "value", "daemons"),
    [
        ("dfs.datanode.duplicate.replica.deletion", "false", {"datanode"}),
        ("dfs.datanode.fsdataset.factory", "org.example.Store", {"datanode"}),
        ("dfs.namenode.edits.journal-plugin.qjournal", "org.example.Quorum", {"namenode"}),
        ("dfs.namenode.max.op.size", "104857600", {"namenode", "journalnode"}),
        ("dfs.namenode.max.op.size", "1048576", set()),
        ("dfs.namenode.provided.enabled", "true", {"namenode", "datanode"}),
        ("dfs.provided.aliasmap.inmemory.enabled", "true", {"namenode"}),
    ],
)
def test_a_setting_whose_neglect_can_lose_data_is_refused(
    key: str, value: str, daemons: set[str]
) -> None:
    assert {daemon for daemon in Daemon if reviewed(daemon, **{key: value}).refusals} == daemons


def test_keys_set_to_their_defaults_are_no_matter() -> None:
    conf = Configuration.parse([], {name: key.default for name, key in HADOOP_KEYS.items()})
    for daemon in Daemon:
        assert review(conf, daemon) == Review((), ())


def test_other_daemons_ignore_what_only_the_namenode_protects() -> None:
    assert reviewed(Daemon.DATANODE, dfs__block__replicator__classname="x") == Review((), ())
    assert reviewed(Daemon.FAILOVER, hadoop__http__authentication__type="x") == Review((), ())
    assert reviewed(Daemon.DATANODE, hadoop__http__authentication__type="x").refusals


def test_settings_without_effect_share_one_warning() -> None:
    found = reviewed(
        dfs__namenode__plugins="x", dfs__namenode__top__enabled="false", fs__s3a__endpoint="e"
    )
    assert found.refusals == ()
    assert found.ignored == ("dfs.namenode.plugins (-D)",)
    expected = "ignored, because hdfsd does not support them: dfs.namenode.plugins (-D)"
    assert found.warnings == (f"{expected}: hdfsd can't load Java classes",)


def test_a_key_for_one_namenode_counts_like_the_key() -> None:
    nodes = {"dfs__nameservices": "ns", "dfs__ha__namenodes__ns": "nn1,nn2"}
    (refusal,) = reviewed(**nodes, hadoop__http__authentication__type__ns__nn1="x").refusals
    assert refusal.startswith("hadoop.http.authentication.type.ns.nn1=x")


def test_a_misspelt_key_gets_a_question() -> None:
    found = reviewed(dfs__hosts__exlude="/exclude", dfs__nameservises="ns", my__own__key="x")
    assert found.refusals == ()
    assert found.warnings == (
        "dfs.hosts.exlude (-D) is unknown: did you mean dfs.hosts.exclude?",
        "dfs.nameservises (-D) is unknown: did you mean dfs.nameservices?",
    )


def test_keys_that_hadoop_reads_without_a_default_are_known() -> None:
    found = reviewed(
        hadoop__proxyuser__hue__hosts="*",
        dfs__client__failover__proxy__provider__ns="p",
        dfs__datanode__synconclose="true",
        dfs__datanode__du__reserved__ssd="1g",
    )
    assert found == Review((), ())


def test_many_unknown_keys_are_compared_no_longer_than_few() -> None:
    keys = {f"dfs.nameservices{number}": "x" for number in range(5000)}
    found = review(Configuration.parse([], keys), Daemon.NAMENODE)
    assert 0 < len(found.warnings) <= 20


def test_every_guard_works_in_some_daemon() -> None:
    guards = [name for name, key in HADOOP_KEYS.items() if key.effect is Effect.GUARD]
    for name in guards:
        conf = Configuration.parse([], {"dfs.encrypt.data.transfer": "true", name: "another value"})
        found = [review(conf, d).refusals for d in Daemon]
        assert any(found), name


def test_keys_of_hdfs_in_core_site() -> None:
    text = "<configuration>\n{}</configuration>".format(
        "".join(
            f"<property><name>{name}</name><value>2</value>{more}</property>"
            for name, more in (
                ("dfs.replication", ""),
                ("dfs.replication.max", "<final>true</final>"),
                ("dfs.nameservices", ""),
                ("ipc.server.listen.queue.size", ""),
            )
        )
    )
    for name, count in (("conf/core-site.xml", 1), ("conf/hdfs-site.xml", 0)):
        conf = Configuration.parse([(name, text)])
        warnings = review(conf, Daemon.NAMENODE).warnings
        found = [text for text in warnings if "move them to" in text]
        assert len(found) == count
        assert all(text.endswith(": dfs.replication (conf/core-site.xml:2)") for text in found)


@pytest.mark.parametrize("service", ["prod.example.org", "dir", "enabled", "class", "nn1"])
@pytest.mark.parametrize("is_listed", [True, False])
def test_the_name_of_a_nameservice_makes_no_key_unknown(service: str, is_listed: bool) -> None:
    guard = "dfs.namenode.inode.attributes.provider.class"
    values = {
        "dfs.nameservices": service if is_listed else "",
        f"dfs.ha.namenodes.{service}": "nn1,host.example",
        f"dfs.namenode.rpc-address.{service}.nn1": "h1:8020",
        f"dfs.namenode.rpc-address.{service}.host.example": "h2:8020",
        f"dfs.namenode.shared.edits.dir.{service}": "/edits",
        f"dfs.ha.automatic-failover.enabled.{service}": "true",
        "dfs.namenode.name.dir": "/name",
        "dfs.permissions.enabled": "true",
        guard: GUARDS[guard],
    }
    found = review(Configuration.parse([], values), Daemon.NAMENODE)
    assert (found.warnings, found.unknown, len(found.refusals)) == ((), (), 1)
