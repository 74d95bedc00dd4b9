"""The advice after a denied call."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.console.denials import denial_advice


def test_the_advice_names_the_service_user_if_it_is_known() -> None:
    conf = Configuration.defaults()
    assert "runuser -u USER --" in denial_advice(conf, "root")
    known = conf.with_overrides({"hdfsd.service.user": "dfs"})
    assert "runuser -u dfs --" in denial_advice(known, "root")


def test_with_kerberos_the_advice_is_a_ticket() -> None:
    conf = Configuration.defaults().with_overrides({"hadoop.security.authentication": "kerberos"})
    advice = denial_advice(conf, "alice")
    assert "kinit" in advice
    assert "runuser" not in advice
