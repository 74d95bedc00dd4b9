"""Core. Answers the reads about encryption zones and their re-encryption."""

from __future__ import annotations

from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.query.status import resolve_readable
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import encryption


def zone_of_path(ns: Namespace, who: Principal, path: str) -> encryption.EncryptionZoneProto | None:
    """Answers getEZForPath. The path need not exist."""
    at = resolve_readable(ns, who, path)
    root = zones.zone_at(ns, at)
    if root == NO_ROW:
        return None
    current = ns.row_of(ns.ids[root])
    if current == NO_ROW:  # Only the snapshot has the zone.
        return _zone(ns, root, at.path.rsplit("/", at.zone_distance)[0])
    return _zone(ns, root, ns.path_of_row(current))


def _zone(ns: Namespace, root: int, path: str) -> encryption.EncryptionZoneProto:
    zone = ns.zones[root]
    return encryption.EncryptionZoneProto(
        id=ns.ids[root],
        path=path,
        suite=zone.suite,
        cryptoProtocolVersion=zone.cryptoProtocolVersion,
        keyName=zone.keyName,
    )


def list_zones(
    ns: Namespace, after_id: int, count_max: int
) -> encryption.ListEncryptionZonesResponseProto:
    rows = [row for row in zones.current_zones(ns) if ns.ids[row] > after_id]
    return encryption.ListEncryptionZonesResponseProto(
        zones=[_zone(ns, row, ns.path_of_row(row)) for row in rows[:count_max]],
        hasMore=len(rows) > count_max,
    )


def list_reencryptions(
    ns: Namespace, after_id: int, count_max: int, processed_id: int | None
) -> encryption.ListReencryptionStatusResponseProto:
    """Answers listReencryptionStatus. `processed_id` is the zone that is being worked on."""
    rows = [
        row
        for row in zones.current_zones(ns)
        if ns.ids[row] > after_id and ns.zones[row].HasField("reencryptionProto")
    ]
    answer = encryption.ListReencryptionStatusResponseProto(hasMore=len(rows) > count_max)
    for row in rows[:count_max]:
        progress = ns.zones[row].reencryptionProto
        status = answer.statuses.add(
            id=ns.ids[row],
            path=ns.path_of_row(row),
            state=encryption.PROCESSING if ns.ids[row] == processed_id else encryption.SUBMITTED,
            ezKeyVersionName=progress.ezKeyVersionName,
            submissionTime=int64(progress.submissionTime),
            canceled=progress.canceled,
            numReencrypted=progress.numReencrypted,
            numFailures=progress.numFailures,
        )
        if progress.HasField("completionTime"):
            status.state = encryption.COMPLETED
            status.completionTime = int64(progress.completionTime)
        elif progress.HasField("lastFile"):
            status.lastFile = progress.lastFile
    return answer
