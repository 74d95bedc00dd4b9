from __future__ import annotations

import re

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS
from hdfsd.base.config.protection.hidden_values import ShownValues

NODES = {"dfs.nameservices": "ns1", "dfs.ha.namenodes.ns1": "nn1"}


def hidden_values(conf: Configuration) -> dict[str, str]:
    return ShownValues(conf).hidden_in_messages()


def shown(values: dict[str, str]) -> dict[str, str]:
    conf = Configuration.parse([], NODES | values, environment={"WORD": "Sesame", "POD": "nn1"})
    page = ShownValues(conf)
    return {key: page.of(key, value) for key, value in conf.set_values()}


def test_only_sensitive_values_that_were_set_are_hidden() -> None:
    keys = {
        "word": "fish",
        "a.password": "sword${word}",
        "b.digestPw": "x",
        "c.secret": "${c.secret}!",
    }
    hidden = hidden_values(Configuration.parse([], {**keys, "dfs.replication": "2"}))
    del keys["word"]
    assert hidden == {**keys, "a.password": "swordfish"}


@pytest.mark.parametrize("key", [name for name, key in KEYS.items() if key.is_secret])
def test_a_marked_secret_is_hidden_whatever_the_patterns_are(key: str) -> None:
    values = {key: "s3cret", f"{key}.ns1.nn1": "s3cret"}
    conf = Configuration.parse([], {**values, "hadoop.security.sensitive-config-keys": "^x$"})
    assert hidden_values(conf) == values
    assert "s3cret" not in str(conf.bad_value(key, "something else"))


def test_every_key_that_is_named_like_a_password_is_marked() -> None:
    named = [name for name in KEYS if re.search(r"(?i)(password|passwd|pw|\.secret)$", name)]
    assert [name for name in named if not KEYS[name].is_secret] == []


def test_the_hash_of_zookeepers_password_is_hidden() -> None:
    values = {"ha.zookeeper.acl": "digest:hdfs:aGFzaA==:rwcda"}
    assert hidden_values(Configuration.parse([], values)) == values


@pytest.mark.parametrize(
    "values",
    [
        {"fs.obs.whatever": "Sesame"},
        {"hadoop.security.group.mapping.mine.pin": "Sesame"},
        {"dfs.replication.other": "Sesame"},
        {"ha.zookeeper.auth": "digest:u:${word}", "word": "Sesame"},
        {"fs.s3a.secret.key": "Sesame", "fs.defaultFS": "hdfs://${fs.s3a.secret.key}"},
        {"word": "Sesame", "fs.s3a.endpoint": "https://host/${word}"},
        {"hadoop.tmp.dir": "/tmp/${env.WORD}"},  # Several defaults are made from this key.
        {"fs.defaultFS": "s3n://id:Sesame/x@bucket"},
        {"hadoop.security.key.provider.path": "kms://https@user:Sesame@host/kms"},
        {"fs.s3a.endpoint": "https://Sesame@host"},
        {"fs.defaultFS": "wasb://box@host/?sv=1&sig=Sesame"},
        {"dfs.ha.fencing.methods": "sshfence\nshell(ipmitool -P Sesame off)"},
        {"dfs.ha.fencing.methods": "shell(PW=Sesame off) # Sesame\ncom.Fencer(Sesame)\nx Sesame"},
    ],
)
def test_only_harmless_values_are_shown(values: dict[str, str]) -> None:
    assert "Sesame" not in str(shown(values))


def test_clients_and_the_doctor_get_what_they_need() -> None:
    values = {
        "dfs.namenode.rpc-address.ns1.nn1": "node1:8020",
        "dfs.client.failover.proxy.provider.ns1": "org.Provider",
        "ipc.8020.backoff.enable": "true",
        "hadoop.security.key.provider.path": "kms://https@kms1;kms2:9600/kms",
        "hadoop.security.credential.provider.path": "jceks://hdfs@nn:8020/a,jceks://file@/b",
        "dfs.ha.fencing.methods": "sshfence(hdfs:22)\nshell(exit 0)\nshell(/bin/true)",
    }
    assert (NODES | values).items() <= shown(values).items()
    made = shown({"dfs.ha.namenode.id": "${env.POD}", "hadoop.tmp.dir": "/x/${user.name}"})
    assert (made["dfs.ha.namenode.id"], made["hadoop.tmp.dir"]) == ("nn1", "/x/hdfs")


def test_an_error_does_not_quote_a_uri_with_credentials() -> None:
    conf = Configuration.parse([], {"fs.defaultFS": "s3n://id:Sesame@bucket"})
    assert "Sesame" not in str(conf.bad_value("fs.defaultFS", "hdfs://HOST"))
