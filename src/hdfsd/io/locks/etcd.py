"""Adapter. The election's record in etcd v3, through the JSON gateway of its members.

The record has two keys, which are read and replaced in transactions. The lock's key is attached to
a lease of etcd, so etcd deletes it when the renewals stop, and renewals add nothing to etcd's
history (ports.lease_store).

The keys are below `PREFIX/NAMESERVICE/`. `ActiveStandbyElectorLock` is JSON with `session` and
`data`. `ActiveBreadCrumb` is JSON with `stamp`, `version` and `data`, which may be null.
"""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from http import HTTPStatus
from typing import Any

from hdfsd.base.config.settings.locks import ETCD_KEY, PASSWORD_KEY, USER_KEY
from hdfsd.base.errors import ConfigError, LinkError, OutcomeUnknown, StorageError
from hdfsd.base.ids import Address
from hdfsd.base.ports.lease_store import Holder, Record, Stored
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.io.locks.file import BREADCRUMB_NAME, LOCK_NAME
from hdfsd.io.locks.json_servers import Answer, JsonServers, expected_format
from hdfsd.io.security import attempts

_STALE_TOKEN = ("invalid auth token", "revision of auth store is old")
_AUTHENTICATE = "/v3/auth/authenticate"
_WRONG_PASSWORD = "authentication failed"
_NO_SPACE = "database space exceeded"
_REMEDIES = {
    _WRONG_PASSWORD: f"check {USER_KEY} and {PASSWORD_KEY}",
    "user name is empty": f"set {USER_KEY} and {PASSWORD_KEY}",
    "authentication is not enabled": f"enable it in etcd, or remove {USER_KEY}",
    "permission denied": f"give {USER_KEY} a role that may read and write keys with this prefix",
    "CommonName": "with etcd's authentication, use a client certificate without a common name",
    "Not Found": f"check {ETCD_KEY}, and that etcd 3.4 or later runs with enable-grpc-gateway",
    "HTTPS": f"write https:// in {ETCD_KEY}",
}
"""The advice for each of etcd's refusals, by a part of its message."""


class EtcdStore:
    def __init__(
        self,
        servers: JsonServers,
        directory: str,
        *,
        user: str = "",
        password: str = "",
        read_password: Callable[[], str] | None = None,
    ) -> None:
        """`read_password` is called when etcd has refused the password. It may block."""
        self._read_password = read_password
        self._servers = servers
        self._directory = directory
        self._lock_key = _encoded(f"{directory}/{LOCK_NAME}".encode())
        self._record_key = _encoded(f"{directory}/{BREADCRUMB_NAME}".encode())
        self._user, self._password = user, password
        self._headers: dict[str, str] = {}

    def __str__(self) -> str:
        return f"{self._directory} in etcd"

    @property
    def servers(self) -> Sequence[Address]:
        return self._servers.addresses

    def avoid(self, servers: Collection[Address]) -> None:
        self._servers.avoid(servers)

    async def read(self) -> Stored:
        reads = [{"request_range": {"key": key}} for key in (self._record_key, self._lock_key)]
        with expected_format(await self._call("kv/txn", {"success": reads})) as body:
            record, lock = (one["response_range"].get("kvs", [{}])[0] for one in body["responses"])
            revisions = (record.get("mod_revision", "0"), lock.get("mod_revision", "0"))
            return Stored(
                _record_of(record, lock) if record else None,
                (*revisions, lock.get("lease", "")),
                str(int(body["header"]["revision"])),
            )

    async def swap(self, old: Stored, record: Record, duration_ms: int) -> Stored | None:
        lease, holder = "", record.holder
        change: dict[str, Any] = {"request_delete_range": {"key": self._lock_key}}
        if holder is not None:
            # The former lease is left to expire, without a key.
            granted = await self._call("lease/grant", {"TTL": duration_ms // 1000})
            with expected_format(granted) as body:
                lease = str(body["ID"])
            value = _value(session=holder.session, data=_encoded(holder.data))
            change = {"request_put": {"key": self._lock_key, "value": value, "lease": lease}}
        value = _value(
            stamp=record.stamp,
            version=record.breadcrumb_version,
            data=None if record.breadcrumb is None else _encoded(record.breadcrumb),
        )
        transaction = {
            "compare": [
                {"key": key, "target": "MOD", "result": "EQUAL", "mod_revision": revision}
                for key, revision in zip((self._record_key, self._lock_key), old.revision)
            ],
            "success": [{"request_put": {"key": self._record_key, "value": value}}, change],
        }
        with expected_format(await self._call("kv/txn", transaction)) as body:
            if not body.get("succeeded"):
                return None
            revision = str(int(body["header"]["revision"]))
        written = replace(record, holder=holder and replace(holder, duration_ms=None))
        return Stored(written, (revision, revision if holder else "0", lease), revision)

    async def renew(self, old: Stored) -> Stored | None:
        answer = await self._call("lease/keepalive", {"ID": old.revision[-1] or "0"})
        with expected_format(answer) as body:
            if "error" in body:
                raise OutcomeUnknown(f"{answer.server}: {answer.message}")
            return old if int(body["result"].get("TTL", 0)) > 0 else None

    async def members(self) -> Mapping[str, Any]:
        """Returns etcd's list of members. Its header has the id of the member that answers."""
        return (await self._call("cluster/member/list", {})).body

    async def rehearse(self) -> None:
        # The condition is never true, so the history does not grow. etcd still checks the rights
        # and the space that the writes would need.
        keys = (self._record_key, self._lock_key)
        never = {"key": self._lock_key, "target": "MOD", "result": "LESS", "mod_revision": 0}
        writes = [{"request_put": {"key": key}} for key in keys]
        await self._call("kv/txn", {"compare": [never], "success": writes})

    async def wait_for_change(self, old: Stored) -> None:
        def is_change(line: Mapping[str, Any]) -> bool:
            result = line.get("result")
            if not isinstance(result, dict) or result.get("canceled"):
                raise OutcomeUnknown(f"the watch was refused: {line}")
            return bool(result.get("events"))

        # The range ends before "0", which is the character after "/".
        first, end = (_encoded(f"{self._directory}{last}".encode()) for last in "/0")
        watch = {"key": first, "range_end": end, "start_revision": int(old.position) + 1}
        request = {"create_request": watch}
        await self._servers.watch("POST", "/v3/watch", request, self._headers, is_change)

    async def close(self) -> None:
        await self._servers.close()

    async def _call(self, method: str, body: object) -> Answer:
        try:
            answer = await self._call_with_token(method, body)
            if not answer.is_ok and any(text in answer.message for text in _STALE_TOKEN):
                self._headers = {}
                answer = await self._call_with_token(method, body)
        except LinkError as error:
            # After a restore, etcd blocks requests whose token is newer than the backup.
            self._headers = {}
            if _NO_SPACE in str(error):
                raise OutcomeUnknown(
                    f"etcd has the alarm NOSPACE ({_NO_SPACE}): compact and defragment it, then"
                    " run `etcdctl alarm disarm`"
                ) from error
            raise
        return self._accepted(answer)

    async def _call_with_token(self, method: str, body: object) -> Answer:
        if self._user and not self._headers:
            refused = self._password
            try:
                await self._log_in()
            except StorageError:
                if self._read_password is not None:
                    with suppress(ConfigError):
                        self._password = await in_daemon_thread(self._read_password)
                if self._password == refused:
                    raise
                await self._log_in()
        return await self._servers.request("POST", f"/v3/{method}", body, self._headers)

    async def _log_in(self) -> None:
        """Gets a token, by the rule of `base.refusals`. Raises StorageError for a refusal."""
        account, password = (frozenset(self.servers), self._user), self._password
        attempts.check(account, password, StorageError)
        login = {"name": self._user, "password": password}
        answer = await self._servers.request("POST", _AUTHENTICATE, login, {})
        try:
            self._accepted(answer)
        except StorageError as error:
            if _WRONG_PASSWORD in answer.message:
                attempts.record(account, password, str(error))
            raise
        attempts.record(account, password)
        with expected_format(answer) as found:
            self._headers = {"Authorization": str(found["token"])}

    def _accepted(self, answer: Answer) -> Answer:
        if answer.is_ok:
            return answer
        if "lease not found" in answer.message:  # It expired before the transaction arrived.
            raise OutcomeUnknown(f"{answer.server}: {answer.message}")
        text = "Not Found" if answer.status == HTTPStatus.NOT_FOUND else answer.message
        remedy = next((f": {remedy}" for part, remedy in _REMEDIES.items() if part in text), "")
        raise StorageError(f"etcd at {answer.server} refuses {self._directory} ({text}){remedy}")


def _record_of(record: Mapping[str, str], lock: Mapping[str, str]) -> Record:
    """Decodes the two keys. A value that hdfsd did not write counts as the data, so that the
    controller reports an unreadable lock or breadcrumb, and `-formatZK` can replace it."""
    holder = None
    if lock:
        value = b64decode(lock.get("value", ""))
        try:
            fields = json.loads(value)
            holder = Holder(str(fields["session"]), b64decode(fields["data"]), None)
        except KeyError, TypeError, ValueError:
            holder = Holder("unknown", value, None)
    value = b64decode(record.get("value", ""))
    try:
        fields = json.loads(value)
        breadcrumb = None if fields["data"] is None else b64decode(fields["data"])
        return Record(str(fields["stamp"]), holder, breadcrumb, int(fields["version"]))
    except KeyError, TypeError, ValueError:
        return Record("", holder, value)


def _value(**fields: object) -> str:
    return _encoded(json.dumps(fields).encode())


def _encoded(data: bytes) -> str:
    return b64encode(data).decode()
