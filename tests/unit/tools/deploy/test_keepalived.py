"""The files of `hdfsd init --address`."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.floating_address import ADDRESS_KEY
from hdfsd.base.errors import ConfigError
from hdfsd.tools.deploy.keepalived import CONF, OPEN_ROUTES_KEY, commands_of, files_of, with_address
from hdfsd.tools.deploy.site_plan import SitePlan, place, settings_of

PLACEMENT = place(["a,b,10.0.0.3"])


def conf_text(settings: dict[str, str]) -> str:
    plan = SitePlan(
        placement=PLACEMENT, settings=with_address({ADDRESS_KEY: "10.0.1.0"} | settings)
    )
    return files_of(plan, Configuration.defaults().with_overrides(settings_of(plan)))[CONF]


def test_a_site_without_an_address_is_unchanged() -> None:
    assert with_address({"a": "b"}) == {"a": "b"}


def test_the_check_needs_no_ticket() -> None:
    settings = with_address({ADDRESS_KEY: "10.0.0.9", OPEN_ROUTES_KEY: "/prom"})
    assert settings[OPEN_ROUTES_KEY] == "/prom,/isActive"


def test_the_check_uses_the_port_and_the_scheme_of_the_site() -> None:
    assert " http://127.0.0.1:9870/isActive" in conf_text({})
    secure = {f"dfs.namenode.https-address.cluster1.nn{n}": f"{h}:99" for n, h in ("1a", "2b")}
    text = conf_text(secure | {"dfs.http.policy": "HTTPS_ONLY"})
    assert " --insecure https://127.0.0.1:99/isActive" in text


def test_the_check_falls_back_on_the_tickler() -> None:
    assert (
        " http://127.0.0.1:77/isActive" in conf_text({"hdfsd.ha.tickler.port": "77"}).split("||")[1]
    )


def test_the_router_id_is_never_zero() -> None:
    assert "virtual_router_id 255\n" in conf_text({})


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        (ADDRESS_KEY, "10.0.0.3", "also a host"),
        ("dfs.namenode.rpc-bind-host", "a", "all addresses"),
        ("dfs.namenode.http-bind-host.cluster1.nn2", "b", "all addresses"),
        ("dfs.namenode.rpc-address.cluster1.nn2", "b:9000", "same ports"),
    ],
)
def test_a_site_in_which_the_address_could_not_work(key: str, value: str, message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        conf_text({key: value})


def test_only_the_hosts_of_namenodes_run_keepalived() -> None:
    assert commands_of(SitePlan(placement=PLACEMENT)).hosts == ("a", "b")
