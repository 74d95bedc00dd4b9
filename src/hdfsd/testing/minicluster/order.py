"""Core. The order in which the daemons of a cluster start and stop."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import NamedTuple

from hdfsd.testing.minicluster.layout import ClusterDaemon, ClusterPlan

STOP_ORDER = (("s3", "zkfc"), ("datanode", "namenode"), ("journalnode", "kms", "kdc"))
"""The order in which the roles stop: controllers first, so that there is no failover, and journals
last, so that writers can close."""
FORMAT, FORMAT_ELECTION, BOOTSTRAP = "format", "formatZK", "bootstrap"
UNATTENDED = ("-force", "-nonInteractive")


class Start(NamedTuple):
    daemons: tuple[ClusterDaemon, ...]


class Await(NamedTuple):
    """A wait until these daemons listen."""

    daemons: tuple[ClusterDaemon, ...]


class RunOnce(NamedTuple):
    """A step of formatting, which runs with a daemon's configuration."""

    daemon: ClusterDaemon
    what: str
    arguments: tuple[str, ...]


def start_steps(
    plan: ClusterPlan, *, cluster_id: str | None, readdressed: bool, with_image: Collection[str]
) -> Iterator[Start | Await | RunOnce]:
    """Yields the steps of a start. `cluster_id` is given if the cluster was never formatted.
    `with_image` has the ids of the NameNodes that have an image."""
    if kdc := plan.of_role("kdc"):  # Every other daemon logs in when it starts.
        yield from (Start(kdc), Await(kdc))
    journals = plan.of_role("journalnode")
    yield Start(journals)
    names = plan.options.nameservice_ids
    for name in names if cluster_id is not None or readdressed else ():
        # Otherwise controllers would fence the last active NameNode at its old, unused address.
        yield RunOnce(plan.of_role("zkfc", name)[0], FORMAT_ELECTION, ("-formatZK", *UNATTENDED))
    yield Await(journals)
    firsts = tuple(plan.of_role("namenode", name)[0] for name in names)
    if cluster_id is not None:
        # Nothing was ever written to this cluster: any data is left from an interrupted start.
        for first in firsts:
            yield RunOnce(first, FORMAT, ("-format", "-clusterid", cluster_id, *UNATTENDED))
    yield Start((*firsts, *plan.of_role("kms")))
    yield Await(firsts)
    yield Start(tuple(plan.of_role("zkfc", name)[0] for name in names))
    for namenode, controller in zip(plan.of_role("namenode"), plan.of_role("zkfc"), strict=True):
        if namenode in firsts:
            continue
        if cluster_id is not None or namenode.id not in with_image:
            yield RunOnce(namenode, BOOTSTRAP, ("-bootstrapStandby", *UNATTENDED))
        yield Start((namenode, controller))
    # DataNodes start last, so that they do not delay the standbys, and find them when they
    # register.
    yield Start((*plan.of_role("datanode"), *plan.of_role("s3")))
