"""Adapter. The Kerberos tickets of a login: those that it gets with a keytab, or a user's cache.

MIT's library asks the KDC in the midst of a call whenever it finds a renewal due. So each ticket
from a keytab has a cache in memory of its own, which never changes and has no keytab. Using it
needs neither the KDC nor a lock, and a renewal replaces the whole cache (`base.last_good`).
"""

from __future__ import annotations

import concurrent.futures
import os
import secrets
import threading
import time
import weakref
from collections.abc import Callable

from hdfsd.base.errors import ConnectFailed, HdfsdError, KerberosFailed
from hdfsd.base.last_good import RETRY_MS, Fetched
from hdfsd.io.renewals import NoThread, Renewed
from hdfsd.io.security import gssapi
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of

FRESH_SHARE = 1 / 4
"""The share of its lifetime after which a ticket is renewed. A service's ticket expires with the
ticket-granting ticket, which may be a quarter used, so more than half a lifetime is always left."""
FRESH_MS_MAX = 3_600_000
END_MARGIN_S = 2
"""A ticket is not used in its last seconds, because Kerberos rounds its times."""
REPEAT_S = 1.0
"""How long callers wait for a ticket after the previous request for it has failed. They then get
that request's error, so that they can try another principal."""
REPLACEMENT_S = 3.0
"""How long a caller waits for the successor of a ticket that a server has refused."""
IDLE_RETRY_S = 10
"""The pause after a failed renewal that no connection has asked for."""
_OWN = ""
"""The name under which the ticket-granting ticket is kept among those of services."""
_LOG_IN = "can't log in"
LAST_MOMENT_S = 30
"""The end of a ticket's life in which the library tries the client keytab at every call."""

Login = Callable[[str, Callable[[], float]], gssapi.Credentials]
"""A function that fills an empty cache from a keytab. Its second argument returns the time in
milliseconds for which the former ticket still serves."""
OwnersLogin = Callable[[str | None, str, Callable[[], float]], gssapi.Credentials]
"""A `Login` whose first argument is the principal, or None for the keytab's first one."""


def _action(service: str) -> str:
    return f"can't authenticate to {service.removesuffix('@')}"


def _begin(
    credentials: gssapi.Credentials, service: str, spnego: bool, krb5_conf: str | None
) -> tuple[gssapi.Context, bytes]:
    context = gssapi.Context(
        credentials, _action(service), service=service, spnego=spnego, krb5_conf=krb5_conf
    )
    return context, context.step(b"")


def _without_keys(cache: str | None, action: str) -> gssapi.Credentials:
    """Returns the tickets of a cache, which the library can't renew."""
    store = {"client_keytab": "MEMORY:hdfsd-no-keys"} | ({"ccache": cache} if cache else {})
    return gssapi.Credentials(gssapi.INITIATE, None, store, action)


class CachedTickets:
    """The tickets in a user's cache, which other programs fill and renew too."""

    def __init__(
        self,
        keytab_login: Callable[[], OwnersLogin | None],
        cache: str | None,
        krb5_conf: str | None,
    ) -> None:
        """`keytab_login` returns the login with the library's client keytab, if there is one."""
        self._keytab_login, self._cache, self._krb5_conf = keytab_login, cache, krb5_conf
        self._locks: dict[str, threading.Lock] = {}
        """A lock for each service, so that connections at one time share one request."""

    def principal(self) -> str:
        with self._lock(_OWN), gssapi.configured(self._krb5_conf):
            return self._credentials().principal()

    def initiate(self, service: str, spnego: bool) -> tuple[gssapi.Context, bytes]:
        with self._lock(service), gssapi.configured(self._krb5_conf):
            with self._lock(_OWN):  # With KRB5_CLIENT_KTNAME, this may write the cache anew.
                credentials = self._credentials()
            return _begin(credentials, service, spnego, self._krb5_conf)

    def replace(self, service: str) -> None:
        with self._lock(service), self._lock(_OWN), gssapi.configured(self._krb5_conf):
            gssapi.remove_ticket(self._cache, service)

    def _credentials(self) -> gssapi.Credentials:
        """The library renews a cache from the client keytab by itself, but it hides a refusal and
        keeps repeating it. So it sees that keytab only after a trial login has succeeded."""
        if (log_in := self._keytab_login()) is not None:
            owner, renewal_s = gssapi.owner_and_renewal(self._cache)
            if time.time() < renewal_s and self._left_s() > LAST_MOMENT_S:
                return _without_keys(self._cache, _LOG_IN)
            trial = _Ticket()
            try:
                log_in(owner, trial.cache, lambda: self._left_s() * 1000)
            except KerberosFailed, ConnectFailed:
                if not self._left_s():
                    raise
                return _without_keys(self._cache, _LOG_IN)
        store = {} if self._cache is None else {"ccache": self._cache}
        return gssapi.Credentials(gssapi.INITIATE, None, store, _LOG_IN)

    def _left_s(self) -> int:
        """Returns the time until the cache's ticket expires. As a side effect, the library
        then postpones a renewal that is due."""
        try:
            return _without_keys(self._cache, _LOG_IN).lifetime_s()
        except KerberosFailed:
            return 0

    def _lock(self, service: str) -> threading.Lock:
        return self._locks.setdefault(service, threading.Lock())


class _Ticket:
    """A cache in memory, which is destroyed with this object."""

    def __init__(self) -> None:
        self.cache = f"MEMORY:hdfsd-{secrets.token_hex(8)}"
        self.end_s = 0.0
        """The wall-clock time from which the ticket is no longer used."""
        weakref.finalize(self, _destroy, self.cache, os.getpid()).atexit = False

    def credentials(self, action: str) -> gssapi.Credentials:
        return _without_keys(self.cache, action)

    def lasting(self, lifetime_s: int) -> _Ticket:
        self.end_s = time.time() + lifetime_s - END_MARGIN_S
        return self

    def as_fetched(self) -> Fetched[_Ticket | KerberosFailed]:
        left_ms = (self.end_s - time.time()) * 1000
        return Fetched(self, max(min(left_ms * FRESH_SHARE, FRESH_MS_MAX), RETRY_MS), left_ms)


def _destroy(cache: str, owner_pid: int) -> None:
    if os.getpid() == owner_pid:  # A forked child may have inherited locks of the library.
        gssapi.destroy_cache(cache)


class KeytabTickets:
    """The tickets that a process gets with its keytab. The file is read anew for each login."""

    def __init__(self, log_in: Login, krb5_conf: str | None) -> None:
        self._log_in, self._krb5_conf = log_in, krb5_conf
        self._renewed: Renewed[str, _Ticket | KerberosFailed] = Renewed("KDC", self._fetch)
        self._held: set[str] = set()
        """The services whose tickets `renew` keeps valid."""
        self._failures: dict[str, tuple[HdfsdError, float]] = {}
        """The error and the time of each service's last request, if that has failed."""
        _of_keytabs.add(self)

    def principal(self) -> str:
        ticket = self._get(_OWN)
        with gssapi.configured(self._krb5_conf):
            return ticket.credentials(_LOG_IN).principal()

    def initiate(self, service: str, spnego: bool) -> tuple[gssapi.Context, bytes]:
        ticket = self._get(service)
        with gssapi.configured(self._krb5_conf):
            return _begin(ticket.credentials(_action(service)), service, spnego, self._krb5_conf)

    def replace(self, service: str) -> None:
        """Fetches a new ticket. The refused one stays in use if the KDC does not answer."""
        fetch, age_ms = self._renewed.renew(service, at_once=True)
        if fetch is not None:
            concurrent.futures.wait((fetch,), max(REPLACEMENT_S - age_ms / 1000, 0))

    def renew(self) -> None:
        """Starts the renewals that are due, also of tickets that no connection has used lately."""
        for service in list(self._held):
            failure = self._failures.get(service)
            if failure is None or time.monotonic() - failure[1] >= IDLE_RETRY_S:
                self._renewed.renew(service)

    def _get(self, service: str) -> _Ticket:
        if isinstance(last := self._renewed.last(service), _Ticket) and last.end_s <= time.time():
            self._renewed.forget(service)  # The machine has slept, or its clock has jumped.
        failure = self._failures.get(service)
        answer = self._renewed.request(service)
        if failure is not None and service != _OWN and not answer.done():
            age_ms = self._renewed.renew(service)[1]
            if not concurrent.futures.wait((answer,), max(REPEAT_S - age_ms / 1000, 0)).done:
                raise type(failure[0])(str(failure[0]))
        try:
            found = answer.result()
        except NoThread as error:
            raise ConnectFailed(str(error)) from None
        if isinstance(found, KerberosFailed):
            raise found
        return found

    def _fetch(self, service: str) -> Fetched[_Ticket | KerberosFailed]:
        try:
            ticket = self._new_login() if service == _OWN else self._new_ticket(service)
        except HdfsdError as error:
            self._failures[service] = type(error)(str(error)), time.monotonic()
            is_answer = service != _OWN and cause_of(str(error)) is Cause.UNKNOWN_PRINCIPAL
            if not (is_answer and isinstance(error, KerberosFailed)):
                raise
            if isinstance(last := self._renewed.last(service), _Ticket):
                return last.as_fetched()
            self._held.discard(service)
            return Fetched(error, 0, 0)
        self._failures.pop(service, None)
        self._held.add(service)
        return ticket.as_fetched()

    def _new_login(self) -> _Ticket:
        ticket = _Ticket()
        with gssapi.configured(self._krb5_conf):
            return ticket.lasting(self._log_in(ticket.cache, self._left_ms).lifetime_s())

    def _left_ms(self) -> float:
        last = self._renewed.last(_OWN)
        return max(last.end_s - time.time(), 0) * 1000 if isinstance(last, _Ticket) else 0

    def _new_ticket(self, service: str) -> _Ticket:
        own = self._get(_OWN)
        try:
            return self._request(own, service)
        except KerberosFailed as error:
            # After the realm gets a new key, the KDC refuses older ticket-granting tickets.
            is_unknown = cause_of(error.message) is Cause.UNKNOWN_PRINCIPAL
            if is_unknown or (login := self._renewed.refuse(_OWN)) is None:
                raise
        concurrent.futures.wait((login,))
        return self._request(self._get(_OWN), service)

    def _request(self, own: _Ticket, service: str) -> _Ticket:
        ticket = _Ticket()
        with gssapi.configured(self._krb5_conf):
            gssapi.copy_cache(own.cache, ticket.cache)
            credentials = ticket.credentials(_action(service))
            return ticket.lasting(
                _begin(credentials, service, False, self._krb5_conf)[0].lifetime_s
            )


_of_keytabs: weakref.WeakSet[KeytabTickets] = weakref.WeakSet()


def renew_all() -> None:
    """Starts the due renewals of each login with a keytab."""
    for tickets in list(_of_keytabs):
        tickets.renew()
