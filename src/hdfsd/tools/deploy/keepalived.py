"""Core. Plans `hdfsd init --address`: keepalived gives an address to the active NameNode."""

from __future__ import annotations

from collections.abc import Mapping
from ipaddress import IPv4Address

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import WILDCARDS, namenodes
from hdfsd.base.config.settings.floating_address import ADDRESS_KEY, floating_address, tickler_port
from hdfsd.base.config.web_addresses import TlsAddress, bound_to, url_of
from hdfsd.base.errors import ConfigError
from hdfsd.tools.deploy.site_plan import Commands, SitePlan

CONF, UNIT, DROP_IN = "keepalived.conf", "hdfsd-keepalived.service", "hdfsd@tickler.service.d"
RUN_DIR = "/run/hdfsd-keepalived"
ROUTE = "/isActive"
OPEN_ROUTES_KEY = "hadoop.http.authentication.kerberos.endpoint.whitelist"
RPC_BIND_KEY = "dfs.namenode.rpc-bind-host"
WEB_BIND_KEYS = ("dfs.namenode.http-bind-host", "dfs.namenode.https-bind-host")


def with_address(settings: Mapping[str, str]) -> dict[str, str]:
    """Adds what the address needs to the settings of the command line, if they name one."""
    if ADDRESS_KEY not in settings:
        return dict(settings)
    opened = dict.fromkeys(filter(None, (*settings.get(OPEN_ROUTES_KEY, "").split(","), ROUTE)))
    binds = dict.fromkeys((RPC_BIND_KEY, *WEB_BIND_KEYS), "0.0.0.0")
    return {**binds, **settings, OPEN_ROUTES_KEY: ",".join(opened)}


def files_of(plan: SitePlan, conf: Configuration) -> dict[str, str]:
    """Returns the files by name. They are the same for all hosts. Raises ConfigError."""
    ip = floating_address(conf)
    if str(ip) in plan.placement.hosts:
        raise ConfigError(f"--address {ip} is also a host: choose an address that no machine has")
    return {
        CONF: _conf(plan.name, ip, _check(plan.name, conf)),
        f"systemd/{UNIT}": _unit(plan.conf_dir, ip),
        f"systemd/{DROP_IN}/raw-packets.conf": "[Service]\nAmbientCapabilities=CAP_NET_RAW\n",
    }


def _check(name: str, conf: Configuration) -> str:
    """Returns the command that succeeds on the machine of the active NameNode. It asks the NameNode
    itself, and then the tickler, which has the site's current settings and client certificate."""
    urls = set()
    for node in namenodes(conf, name):
        own = conf.scoped(name, node.node_id)
        web = bound_to(node.http, own, *WEB_BIND_KEYS)
        if not {web.host, own.get(RPC_BIND_KEY)} <= {*WILDCARDS}:
            raise ConfigError(
                "with --address, NameNodes must listen on all addresses: leave out the bind hosts"
            )
        # The certificate names the host, and the request never leaves the machine.
        insecure = "--insecure " if isinstance(web, TlsAddress) else ""
        urls.add((insecure + url_of(type(web)("127.0.0.1", web.port)), node.rpc.port))
    if len(urls) > 1:
        raise ConfigError("with --address, all NameNodes must have the same ports")
    curl = "/usr/bin/curl --silent --fail --noproxy 127.0.0.1"
    tickler = f"http://127.0.0.1:{tickler_port(conf)}"
    return f"/bin/sh -c '{curl} {urls.pop()[0]}{ROUTE} || {curl} {tickler}{ROUTE}'"


def _conf(name: str, ip: IPv4Address, check: str) -> str:
    return f"""\
# Gives {ip} to the machine whose NameNode is active, and to no other.
global_defs {{
    vrrp_version 3
    enable_script_security
    script_user nobody nogroup
}}

vrrp_script is_active {{
    script "{check}"
    interval 1
    timeout 5
    init_fail
}}

vrrp_instance {name} {{
    # {UNIT} writes the name of the interface into this file.
    include {RUN_DIR}/interface
    # This number must differ from that of every other VRRP address in the subnet.
    virtual_router_id {ip.packed[-1] or 255}
    advert_int 0.2
    nopreempt
    garp_master_refresh 10
    virtual_ipaddress {{
        {ip}/32
    }}
    track_script {{
        is_active
    }}
}}
"""


def _unit(conf_dir: str, ip: IPv4Address) -> str:
    # `ip` prints no prefix length for a default route or a host route, so sed adds them.
    find = (
        f'ip -o route show to match {ip} scope link | sed -e "s,^default,0/0," -e "s, ,/32 ,"'
        ' | sort -s -t/ -k2,2nr | sed -n "1s/.* dev /interface /p"'
    )
    return f"""\
# Debian's keepalived for the address of hdfsd's active NameNode.
[Unit]
Description=keepalived for {ip}, the address of the active NameNode
Wants=network-online.target
After=network-online.target
RequiresMountsFor={conf_dir}
StartLimitIntervalSec=0

[Service]
Type=notify
RuntimeDirectory={RUN_DIR.removeprefix("/run/")}
# This takes the narrowest route, and fails if no interface is in the subnet of the address.
ExecStartPre=/bin/sh -c '{find} | cut -d" " -f1,2 | grep . > {RUN_DIR}/interface'
ExecStart=/usr/sbin/keepalived --dont-fork --vrrp --use-file {conf_dir}/{CONF} \\
    --pid {RUN_DIR}/pid --vrrp_pid {RUN_DIR}/vrrp-pid
Restart=on-failure
RestartSec=2
# The main process stops its child, which gives up the address.
KillMode=mixed

NoNewPrivileges=yes
CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW CAP_NET_BIND_SERVICE CAP_SETUID CAP_SETGID CAP_KILL
CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_IPC_LOCK CAP_SYS_NICE CAP_SYS_RESOURCE
ProtectSystem=full
ProtectHome=read-only
ProtectControlGroups=yes
LockPersonality=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK AF_PACKET
RestrictNamespaces=yes
SystemCallArchitectures=native
SystemCallFilter=~@clock @cpu-emulation @debug @module @mount @obsolete @raw-io @reboot @swap
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
"""


def commands_of(plan: SitePlan) -> Commands:
    units = f"{plan.conf_dir}/systemd"
    return Commands(
        plan.placement.namenodes,
        (
            "apt-get install -y keepalived curl",
            f"cp -r {units}/{UNIT} {units}/{DROP_IN} /etc/systemd/system/",
            "systemctl daemon-reload && systemctl enable --now hdfsd@tickler hdfsd-keepalived",
        ),
    )
