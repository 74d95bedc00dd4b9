"""The readiness of a KMS, and its tokens while its ZooKeeper comes and goes."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.config.settings.shared_logins import OF_KMS
from hdfsd.testing.minicluster.realm import Realm
from tests.support.real.kms import Kms, kerberos_site
from tests.support.real.ports import HOST, free_ports
from tests.support.real.probes import ask_readiness
from tests.support.real.zookeeper import ZooKeeper

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]

TOKENS = OF_KMS.tokens.removesuffix("enable")


def is_ready(kms: Kms) -> bool:
    return ask_readiness(f"http://{HOST}:{kms.port}")[0]


def test_a_probe_needs_no_ticket_at_a_kms_that_opens_its_path(realm: Realm, tmp_path: Path) -> None:
    site = kerberos_site(realm) | {
        "hadoop.kms.authentication.kerberos.endpoint.whitelist": "/isReady"
    }
    with Kms(tmp_path / "kms", site) as kms:
        assert is_ready(kms)
        assert kms.ask("GET", "/jmx")[0] == 401
        assert "is unknown" not in kms.process.output()


@pytest.mark.soak
def test_only_tokens_fail_without_zookeeper(zookeeper_command: list[str], tmp_path: Path) -> None:
    port, get = free_ports(1)[0], "?op=GETDELEGATIONTOKEN&user.name=ann"
    site = {
        OF_KMS.tokens: "true",
        f"{TOKENS}zkConnectionString": f"{HOST}:{port}",
        f"{TOKENS}zkAuthType": "none",
        f"{TOKENS}zkConnectionTimeout": "2000",
    }
    with Kms(tmp_path / "kms", site) as kms:
        assert "whoever reaches ZooKeeper can forge" in kms.process.output()
        assert (kms.ask("GET", get)[0], kms.ask("GET", "keys/names?user.name=ann")[0]) == (500, 200)
        assert not is_ready(kms)
        with ZooKeeper(zookeeper_command, tmp_path / "zk", port):
            kms.process.wait_for("readiness", lambda: is_ready(kms))
            reply = kms.process.wait_for("a token", lambda: kms.ask("GET", get)[1].get("Token"))
        use = f"keys/names?delegation={reply['urlString']}"
        assert kms.ask("GET", use)[0] == 500
        assert is_ready(kms)
        with ZooKeeper(zookeeper_command, tmp_path / "zk", port):
            kms.process.wait_for("the token to work", lambda: kms.ask("GET", use)[0] == 200)
