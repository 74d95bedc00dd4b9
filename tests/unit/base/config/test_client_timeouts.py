"""The recommended time-outs of clients: to whom they apply."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.tools.deploy.site_plan import SitePlan, place, site_files


def parsed(files: dict[str, str]) -> Configuration:
    return Configuration.parse([(n, t.encode()) for n, t in files.items() if n.endswith(".xml")])


def test_the_short_timeouts_do_not_apply_to_hdfsd_but_longer_ones_do() -> None:
    plan = SitePlan(placement=place(["a,b,c"]), settings={"ipc.client.connect.timeout": "30000"})
    conf = parsed(site_files(plan))
    client = ClientSettings.from_configuration(conf)
    datanode = DataNodeSettings.from_configuration(conf)
    assert (client.rpc_timeout_ms, datanode.actor.rpc_timeout_ms) == (120_000, 120_000)
    assert (client.rpc_connect_ms, datanode.rpc_connect_ms) == (30_000, 30_000)
    assert (client.data.socket_timeout_ms, datanode.transfer.timeout_ms) == (60_000, 60_000)
    assert client.data.heartbeat_ms == 500
    obeying = conf.with_overrides({"hdfsd.short-timeouts.ignored": "false"})
    assert ClientSettings.from_configuration(obeying).rpc_timeout_ms == 2000
