"""The variables from which a NameNode's journal takes its login to ZooKeeper."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.io.zookeeper.sasl import CONTROLLER_OPTIONS, JOURNAL_OPTIONS, login_for

CLIENT = (
    "Client { org.apache.zookeeper.server.auth.DigestLoginModule required"
    ' username="nn" password="word"; };'
)
OF_NAMENODE = (
    "com.sun.security.jgss.krb5.initiate {"
    " com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true; };"
)


@pytest.mark.parametrize(
    ("variable", "is_shared"), [("HADOOP_ZKFC_OPTS", False), ("HDFS_ZKFC_OPTS", True)]
)
def test_the_namenodes_own_jaas_file_needs_no_section_of_the_controller(
    variable: str, is_shared: bool, tmp_path: Path
) -> None:
    (tmp_path / "zkfc").write_text(CLIENT)
    (tmp_path / "namenode").write_text(OF_NAMENODE)
    option = f"-Djava.security.auth.login.config={tmp_path}"
    environment = {
        variable: f"{option}/zkfc -Dzookeeper.sasl.clientconfig=Client",
        "HADOOP_NAMENODE_OPTS": f"{option}/namenode",
    }
    assert login_for(environment, CONTROLLER_OPTIONS, SecuritySettings()) is not None
    assert (login_for(environment, JOURNAL_OPTIONS, SecuritySettings()) is not None) == is_shared
