"""Adapter. The election's record as a Lease object of Kubernetes.

The holder is in the Lease's usual fields, and the rest is in annotations (ports.lease_store). Every
write is a patch that names the resourceVersion which it replaces. Kubernetes never expires a Lease:
`failover.leases.observer` decides that.

The lock consists of `holderIdentity`, `leaseDurationSeconds`, and the annotations `hdfsd/lock` and
`hdfsd/renewal`. The other annotations are `hdfsd/breadcrumb`, `hdfsd/breadcrumb-version` and
`hdfsd/stamp`.
"""

from __future__ import annotations

import secrets
from base64 import b64decode, b64encode
from collections.abc import Collection, Mapping, Sequence
from datetime import UTC, datetime
from http import HTTPStatus
from pathlib import Path
from typing import Any

from hdfsd.base.errors import OutcomeUnknown, StorageError
from hdfsd.base.ids import Address
from hdfsd.base.ports.lease_store import Holder, Record, Stored
from hdfsd.io.locks.json_servers import Answer, JsonServers, expected_format

API = "coordination.k8s.io/v1"
STAMP, LOCK, RENEWAL = "hdfsd/stamp", "hdfsd/lock", "hdfsd/renewal"
BREADCRUMB, VERSION = "hdfsd/breadcrumb", "hdfsd/breadcrumb-version"
_MISSING = Stored(None, ("",))
_REMEDIES: Mapping[int, str] = {
    HTTPStatus.UNAUTHORIZED: ": the token of the service account is not valid",
    HTTPStatus.FORBIDDEN: ": the service account needs get, watch, create and patch on leases",
}


class KubernetesStore:
    def __init__(self, servers: JsonServers, namespace: str, name: str, token_file: Path) -> None:
        self._servers = servers
        self._namespace = namespace
        self._name = name
        self._leases = f"/apis/{API}/namespaces/{namespace}/leases"
        self._token_file = token_file

    def __str__(self) -> str:
        return f"Lease {self._namespace}/{self._name}"

    @property
    def servers(self) -> Sequence[Address]:
        return self._servers.addresses

    def avoid(self, servers: Collection[Address]) -> None:
        self._servers.avoid(servers)

    async def read(self) -> Stored:
        path = f"{self._leases}/{self._name}"
        answer = await self._servers.request("GET", path, None, self._headers())
        return _MISSING if _is_missing(answer) else self._stored(answer)

    async def swap(self, old: Stored, record: Record, duration_ms: int) -> Stored | None:
        holder, before = record.holder, old.record.holder if old.record else None
        spec: dict[str, Any] = {
            "holderIdentity": holder and holder.session,
            "leaseDurationSeconds": duration_ms // 1000,
            "renewTime": _now(),
        }
        if holder is not None and (before is None or before.session != holder.session):
            spec["acquireTime"] = spec["renewTime"]
        annotations = {
            STAMP: record.stamp,
            LOCK: _encoded(holder.data if holder else None),
            BREADCRUMB: _encoded(record.breadcrumb),
            VERSION: str(record.breadcrumb_version),
        }
        if old.record is not None:
            return await self._patch(old, annotations, spec)
        present = {key: value for key, value in annotations.items() if value is not None}
        metadata = {"name": self._name, "annotations": present}
        lease = {"apiVersion": API, "kind": "Lease", "metadata": metadata, "spec": spec}
        answer = await self._servers.request("POST", self._leases, lease, self._headers())
        return None if answer.status == HTTPStatus.CONFLICT else self._stored(answer)

    async def renew(self, old: Stored) -> Stored | None:
        # The annotation changes the object even if the wall clock stands still.
        return await self._patch(old, {RENEWAL: secrets.token_hex(8)}, {"renewTime": _now()})

    async def rehearse(self) -> None:
        patch = {"metadata": {"annotations": {RENEWAL: "rehearsal"}}}
        self._stored(await self._send_patch(patch, "?dryRun=All"))

    async def wait_for_change(self, old: Stored) -> None:
        def is_change(line: Mapping[str, Any]) -> bool:
            if line.get("type") not in ("ADDED", "MODIFIED", "DELETED"):
                raise OutcomeUnknown(f"the watch was refused: {line}")
            return True

        query = f"watch=1&fieldSelector=metadata.name={self._name}&resourceVersion={old.position}"
        path = f"{self._leases}?{query}"
        await self._servers.watch("GET", path, None, self._headers(), is_change)

    async def close(self) -> None:
        await self._servers.close()

    async def _patch(
        self, old: Stored, annotations: Mapping[str, str | None], spec: Mapping[str, Any]
    ) -> Stored | None:
        """Changes these fields, and removes those that are None."""
        metadata = {"resourceVersion": old.revision[0], "annotations": annotations}
        answer = await self._send_patch({"metadata": metadata, "spec": spec})
        is_outdated = answer.status == HTTPStatus.CONFLICT or _is_missing(answer)
        return None if is_outdated else self._stored(answer)

    async def _send_patch(self, patch: Mapping[str, Any], query: str = "") -> Answer:
        headers = {**self._headers(), "Content-Type": "application/merge-patch+json"}
        path = f"{self._leases}/{self._name}{query}"
        return await self._servers.request("PATCH", path, patch, headers)

    def _headers(self) -> dict[str, str]:
        return authorization(self._token_file)

    def _stored(self, answer: Answer) -> Stored:
        if not answer.is_ok:
            raise StorageError(
                f"the Kubernetes API at {answer.server} refuses {self} ({answer.message})"
                + _REMEDIES.get(answer.status, "")
            )
        with expected_format(answer) as lease:
            revision = str(lease["metadata"]["resourceVersion"])
            notes, spec = lease["metadata"].get("annotations", {}), lease.get("spec", {})
            holder = None
            if spec.get("holderIdentity"):
                duration_ms = 1000 * int(spec.get("leaseDurationSeconds", 1))
                holder = Holder(spec["holderIdentity"], _decoded(notes.get(LOCK, "")), duration_ms)
            breadcrumb = _decoded(notes[BREADCRUMB]) if BREADCRUMB in notes else None
            version = int(notes[VERSION]) if notes.get(VERSION, "").isdecimal() else 0
            record = Record(notes.get(STAMP, ""), holder, breadcrumb, version)
            return Stored(record, (revision,), revision)


def authorization(token_file: Path) -> dict[str, str]:
    """Reads the token for every request, because the kubelet replaces it before it expires."""
    try:
        token = token_file.read_text(encoding="ascii").strip()
    except (OSError, UnicodeError) as error:
        raise StorageError(f"the service account's token can't be read: {error}") from error
    return {"Authorization": f"Bearer {token}"}


def _is_missing(answer: Answer) -> bool:
    return answer.status == HTTPStatus.NOT_FOUND and answer.body.get("reason") == "NotFound"


def _now() -> str:
    """Returns the time for people who look at the Lease. No controller reads it."""
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def _encoded(data: bytes | None) -> str | None:
    return None if data is None else b64encode(data).decode()


def _decoded(text: str) -> bytes:
    """Decodes an annotation. Other text is kept, and later reported as unreadable."""
    try:
        return b64decode(text, validate=True)
    except ValueError:
        return text.encode()
