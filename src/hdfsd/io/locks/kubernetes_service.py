"""Adapter. The selector of a Service of Kubernetes, for `failover.address.selector`."""

from __future__ import annotations

from http import HTTPStatus
from pathlib import Path

from hdfsd.base.errors import StorageError
from hdfsd.io.locks.json_servers import Answer, JsonServers, expected_format
from hdfsd.io.locks.kubernetes import authorization

POD_LABEL = "statefulset.kubernetes.io/pod-name"
"""The label that a StatefulSet gives each of its pods."""


class KubernetesService:
    def __init__(self, servers: JsonServers, namespace: str, name: str, token_file: Path) -> None:
        self._servers, self._token_file = servers, token_file
        self._name = f"Service {namespace}/{name}"
        self._path = f"/api/v1/namespaces/{namespace}/services/{name}"

    def __str__(self) -> str:
        return self._name

    async def selected(self) -> tuple[str | None, str]:
        headers = authorization(self._token_file)
        answer = self._checked(await self._servers.request("GET", self._path, None, headers))
        with expected_format(answer) as service:
            pod = service["spec"].get("selector", {}).get(POD_LABEL)
            return pod, str(service["metadata"]["resourceVersion"])

    async def select(self, pod: str, version: str) -> bool:
        patch = {"metadata": {"resourceVersion": version}, "spec": {"selector": {POD_LABEL: pod}}}
        headers = authorization(self._token_file) | {"Content-Type": "application/merge-patch+json"}
        answer = await self._servers.request("PATCH", self._path, patch, headers)
        return answer.status != HTTPStatus.CONFLICT and self._checked(answer).is_ok

    async def close(self) -> None:
        await self._servers.close()

    def _checked(self, answer: Answer) -> Answer:
        if not answer.is_ok:
            raise StorageError(
                f"the Kubernetes API at {answer.server} refuses it ({answer.message}): the Service"
                " must exist, and the service account needs get and patch on it"
            )
        return answer
