from __future__ import annotations

import shlex

import pytest

from hdfsd.base.java.java_options import (
    COMMAND_VARIABLE,
    origin,
    own_properties,
    properties_of,
    variables_of,
    with_files,
    words_of,
)
from tests.support.java_options import FILES, OF_THE_JVM


@pytest.mark.parametrize(("variables", "expected"), OF_THE_JVM)
def test_the_variables_and_files_of_the_jvm(
    variables: dict[str, str], expected: dict[str, str]
) -> None:
    full = {name: with_files(name, text, FILES.__getitem__) for name, text in variables.items()}
    assert properties_of(full, variables_of("zkfc")) == expected


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("-Da=cat's -Db=1 -Dc=cat's", None),
        ("-Da=it's -Db=1", None),
        ("-Da='x -Db=y'", None),
        ("-Da=a'b'c -Db=it's", None),
        ('-Da="x" -Db=x\\y', None),
        ("-Da=1\n\t-Db=#2", None),
        ("-Da='x' -Db=a'b'c", ["-Da=x", "-Db=abc"]),
    ],
)
def test_the_words_that_hadoops_scripts_pass_on(text: str, words: list[str] | None) -> None:
    assert words_of("HDFS_ZKFC_OPTS", text) == (words or text.split())


def test_only_a_variable_with_a_former_name_loses_double_quotes() -> None:
    assert words_of("HADOOP_ZKFC_OPTS", '-Da="x"') == ["-Da=x"]
    for name in ("HADOOP_OPTS", "HADOOP_KMS_OPTS", "HADOOP_CLIENT_OPTS"):
        assert words_of(name, '-Da="x"') == ['-Da="x"']


def test_quotes_keep_blanks_where_java_would_not_start() -> None:
    words = ["-Da=/it's - here", '-Db="x"', "-Dc=a'b'c"]
    text = f"{shlex.join(words)} -Dd='x y' -De=it's"
    assert words_of("HADOOP_OPTS", text) == [*words, "-Dd=x y", "-De=it's"]
    assert words_of("JAVA_TOOL_OPTIONS", "-Da=1 -Db=it's") == ["-Da=1", "-Db=it's"]


@pytest.mark.parametrize(
    ("command", "order"),
    [
        ("zkfc", "HADOOP_OPTS HDFS_ZKFC_OPTS HADOOP_ZKFC_OPTS"),
        ("dfs", "HADOOP_OPTS HADOOP_CLIENT_OPTS HDFS_DFS_OPTS"),
        ("balancer", "HADOOP_OPTS HDFS_BALANCER_OPTS"),
        ("datanode", "HADOOP_OPTS HDFS_DATANODE_OPTS"),
    ],
)
def test_a_later_variable_overrides_an_earlier_one(command: str, order: str) -> None:
    others = ("HADOOP_CLIENT_OPTS", "HDFS_NAMENODE_OPTS", "HDFS_DATANODE_SECURE_EXTRA_OPTS")
    environment = {name: "-Djavax.a=1" for name in others if name not in order}
    for name in order.split():
        environment |= {name: "-Djavax.a=1", COMMAND_VARIABLE: command}
        assert origin(own_properties(environment)["javax.a"]) == f" in {name}"


def test_the_variables_of_all_java_programs_give_only_protections() -> None:
    environment = {
        "_JAVA_OPTIONS": "-Duser.home=/elsewhere -Djava.security.krb5.conf='/a b'",
        "HDFS_ZKFC_OPTS": "-Down=1",
        COMMAND_VARIABLE: "zkfc",
    }
    assert own_properties(environment) == {"own": "1", "java.security.krb5.conf": "/a b"}
