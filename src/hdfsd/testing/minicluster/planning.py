"""Adapter. Plans the next start of a cluster from its record and the user's options, and reserves
its ports."""

from __future__ import annotations

import socket
import uuid
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from shlex import quote

from hdfsd.base.errors import ConfigError, StorageError
from hdfsd.io.site import is_local_host
from hdfsd.testing.minicluster.exposure import EVERY_ADDRESS, HOST, inner_host
from hdfsd.testing.minicluster.hardware import layout_named
from hdfsd.testing.minicluster.layout import (
    ROLES,
    ClusterOptions,
    ClusterPlan,
    plan,
    port_names,
    standard_ports,
)
from hdfsd.testing.minicluster.processes import (
    free_ports,
    ports_from,
    require_free,
    unavailable_ports,
)
from hdfsd.testing.minicluster.record import ClusterRecord
from hdfsd.testing.minicluster.reservations import PortReservations
from hdfsd.testing.minicluster.secure_site import check_directory

CHANGEABLE = frozenset(
    (
        *("overrides", "bind", "advertise", "standard_ports", "secure", "protection"),
        *("kms", "s3", "racks"),
    )
) | {"erasure_coding"}
"""The options that may change between starts. The numbers of daemons may not."""


def record_for(
    directory: str,
    requested: Mapping[str, object],
    port_base: int | None,
    held: PortReservations,
    *,
    may_move: bool = False,
) -> ClusterRecord:
    """Returns the record of the cluster that is to start. With `may_move`, it gets new ports if
    its former ones are taken. Raises ConfigError or StorageError."""
    old = ClusterRecord.load(directory)
    if old is not None and (survivors := old.survivors()):
        pids = " ".join(str(process.pid) for process in survivors)
        raise ConfigError(
            f"{directory}: processes of this cluster still run: {pids}:"
            f" hdfsd cluster down --dir {quote(directory)} stops them"
        )
    options = _options(old, requested, port_base)
    if options.secure:
        check_directory(directory)
    data = Path(directory, "data")
    if old is None and data.exists():
        raise StorageError(
            f"{data} is there, but no cluster.json beside it: choose another --dir, or move it away"
        )
    host = _host(options)
    new = plan(directory, options, _ports(options, old, port_base, held, may_move)).at(host)
    if old is None:
        return ClusterRecord(new, cluster_id=f"CID-{uuid.uuid4()}")
    readdressed = old.readdressed or _election_of(old.plan) != _election_of(new)
    return replace(old.stopped(), plan=new, readdressed=readdressed, is_copy=False)


def _options(
    old: ClusterRecord | None, requested: Mapping[str, object], port_base: int | None
) -> ClusterOptions:
    """Merges the requested options into the stored ones."""
    known = ClusterOptions() if old is None else old.plan.options
    for name, value in requested.items():
        if old is not None and name not in CHANGEABLE and value != getattr(known, name):
            raise ConfigError(
                f"--{name.replace('_', '-')} {_shown(value)}: the cluster in {old.plan.directory}"
                f" was made with {_shown(getattr(known, name))}: leave it out, or use another --dir"
            )
    options = replace(known, **requested)  # type: ignore[arg-type]
    options = replace(
        options,
        overrides={**known.overrides, **options.overrides},
        standard_ports=options.standard_ports and port_base is None,
    )
    if old is None and options.erasure_coding is not None and "datanodes" not in requested:
        units = layout_named(options.erasure_coding).units
        options = replace(options, datanodes=max(units, options.datanodes))
    if "bind" in requested and "advertise" not in requested:
        # The name for an earlier address no longer applies.
        defaults = {HOST: None, EVERY_ADDRESS: socket.gethostname()}
        options = replace(options, advertise=defaults.get(options.bind, options.bind))
    options.check()
    return options


def _shown(value: object) -> object:
    return " ".join(value) or "none" if isinstance(value, tuple) else value


def _host(options: ClusterOptions) -> str:
    """Returns the address at which this machine reaches the cluster. Raises ConfigError."""
    if not is_local_host(options.bind):
        raise ConfigError(f"--bind {options.bind}: this machine has no such address")
    addresses: list[str] = []
    if options.bind == EVERY_ADDRESS and options.advertise is not None:
        with suppress(OSError):  # Only the clients need to know the name.
            addresses = socket.gethostbyname_ex(options.advertise)[2]
    return inner_host(options.bind, [*filter(is_local_host, addresses)])


def _ports(
    options: ClusterOptions,
    old: ClusterRecord | None,
    port_base: int | None,
    held: PortReservations,
    may_move: bool,
) -> list[int]:
    """Chooses and reserves the ports. Raises ConfigError."""
    names = port_names(options)
    advice = "stop the processes that use them, or choose others with --port-base"
    if port_base is not None:
        ports = ports_from(port_base, len(names))
        advice = advice if old else "choose another --port-base, or leave it out"
    elif options.standard_ports:
        ports = standard_ports(options)
    else:
        # The ports of a copy belong to the original, even if that is stopped now.
        daemons = () if old is None or old.is_copy else old.plan.daemons
        known = {(one.id, name): port for one in daemons for name, port in one.ports.items()}
        if may_move and unavailable_ports([*known.values()], held, options.bind):
            known = {}
        require_free([*known.values()], [*known], advice, held, options.bind)
        # A cluster may have gained a daemon or a port of LATER_PORT_NAMES.
        added = iter(free_ports(len(names) - len(known), held, options.bind))
        return [known.get(name) or next(added) for name in names]
    require_free(ports, names, advice, held, options.bind)
    return ports


def _election_of(cluster: ClusterPlan) -> list[object]:
    """Returns the values that the election stores, or that decide where it is stored."""
    addresses = [daemon.address("rpc") for daemon in cluster.daemons if daemon.role in ROLES]
    return [*addresses, cluster.options.advertise]
