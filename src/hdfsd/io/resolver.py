"""Adapter. The names and addresses of hosts, by the rule of `base.last_good`.

A caller that has no fresh answer starts a look-up, and waits a moment for it. So a working name
server is followed at once, while a slow or silent one leaves the last good answer in use. Only the
first look-up of a name takes as long as the system's resolver does.

The last good addresses also stay in use if the name is reported as unknown, because the resolver
reports an outage in that way when another source follows `dns` in nsswitch.conf. Questions about
who is a member or may do something are `strict`: for them, an unknown name has no address.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import socket
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import NamedTuple

from hdfsd.base.ip_literals import is_ip
from hdfsd.base.last_good import Fetched, Health
from hdfsd.io.clock import RealClock
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.io.renewals import NoThread, Renewed
from hdfsd.protocol.transfer.hosts import ask_system, endpoints_in, is_redirected

FRESH_MS = 1_000
"""The time for which an answer is used without a new look-up."""
GRACE_MS = 50
"""The age of a running look-up at which a caller stops waiting and takes the last good answer."""
SLOW_MS = 2_000
"""The duration of a look-up from which the name service counts as failing."""
KEEP_S = 10
"""The time between two look-ups of a name that a daemon needs for a takeover."""
TROUBLE_MS = 60_000
"""How long a failed look-up counts as an outage if nobody asks for that name again."""
NEW_NAMES_MAX = 256
"""The number of running look-ups beyond which a new name fails, because requests can bring any
number of names."""
_UNKNOWN = (socket.EAI_NONAME, -5, -9)
"""The last two are EAI_NODATA and EAI_ADDRFAMILY, which not every build of Python names."""
_NO_NAME = (1, 4)
"""HOST_NOT_FOUND and NO_DATA of netdb.h."""

_now_ms = RealClock().now_ms


class Located(NamedTuple):
    ips: list[str]
    """The addresses of a host, IPv4 first."""
    is_confirmed: bool
    """Whether the name service has given them just now."""


class _Question(NamedTuple):
    ask: Callable[[str], Iterable[str]]
    host: str


class _Answer(NamedTuple):
    values: tuple[str, ...]
    """The last values that the name service has given, if any."""
    ended_ms: int
    error: Exception | None = None
    """Why the last look-up has not given them."""

    @property
    def is_confirmed(self) -> bool:
        return self.error is None and _now_ms() - self.ended_ms <= FRESH_MS + GRACE_MS


class _Trouble(NamedTuple):
    since_ms: int
    last_ms: int
    reason: str


def _ask_names(ip: str) -> list[str]:
    name, aliases, _ = socket.gethostbyaddr(ip)
    return [one.rstrip(".") for one in (name, *aliases)]


def _ask_canonical(host: str) -> list[str]:
    found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM, flags=socket.AI_CANONNAME)
    return [info[3] for info in found if info[3]]


def _is_denial(error: Exception) -> bool:
    """Returns whether an error says that there is no such name, instead of no answer."""
    if isinstance(error, OSError):
        return error.errno in (_NO_NAME if isinstance(error, socket.herror) else _UNKNOWN)
    return True


class _Answers(Renewed[_Question, _Answer]):
    """The answers of the name service. Failures are recorded for each name, because a success may
    come from /etc/hosts while DNS is down. A name that has never resolved shows no outage, because
    its zone may have no working server at all."""

    def __init__(self) -> None:
        super().__init__("DNS", self._look_up)
        self._troubles: dict[_Question, _Trouble] = {}

    def _look_up(self, question: _Question) -> Fetched[_Answer]:
        began_ms, last = _now_ms(), self.last(question)
        values, error = last.values if last else (), None
        is_known = bool(values)
        try:
            values = tuple(question.ask(question.host))
        except (OSError, ValueError) as failure:
            error = failure.with_traceback(None)
        took_ms = _now_ms() - began_ms
        has_failed = error is not None and not _is_denial(error)
        if is_known and (has_failed or took_ms >= SLOW_MS):
            cause = f"failed: {error}" if error else f"took {took_ms // 1000} s"
            earlier = self._trouble_of(question)
            self._troubles[question] = _Trouble(
                earlier.since_ms if earlier else began_ms,
                began_ms + took_ms,
                f"the look-up of {question.host} {cause}",
            )
        else:
            self._troubles.pop(question, None)
        return Fetched(_Answer(values, began_ms + took_ms, error), took_ms + FRESH_MS)

    def _trouble_of(self, question: _Question) -> _Trouble | None:
        trouble = self._troubles.get(question)
        return trouble if trouble and _now_ms() - trouble.last_ms < TROUBLE_MS else None

    def health(self) -> Health:
        asked = (one for one in list(self._troubles) if one.ask is ask_system)
        oldest = min(filter(None, map(self._trouble_of, asked)), default=None)
        return Health(_now_ms() - oldest.since_ms, oldest.reason) if oldest else Health()

    def _overload(self, question: _Question) -> _Answer | None:
        if len(self._running) < NEW_NAMES_MAX or question.host in _kept or self.last(question):
            return None
        return _Answer((), 0, socket.gaierror(socket.EAI_AGAIN, "too many look-ups are waiting"))

    def _begin(
        self, question: _Question, *, anew: bool, patient: bool, grace_ms: int = 0
    ) -> tuple[list[concurrent.futures.Future[_Answer]], float | None]:
        """Starts a look-up if one is due. Returns the look-up to wait for, if any, and the limit in
        seconds. A `patient` caller has no limit as long as the name has never resolved."""
        running, running_ms = self.renew(question, at_once=anew)
        last = self.last(question)
        if running is None:
            return [], None
        if anew or last is None or (patient and not last.values):
            return [running], None
        grace_ms = max(grace_ms, GRACE_MS)
        is_hopeless = running_ms >= grace_ms or self._trouble_of(question) is not None
        return [] if is_hopeless else [running], (grace_ms - running_ms) / 1000

    def _end(
        self, question: _Question, awaited: list[concurrent.futures.Future[_Answer]]
    ) -> _Answer:
        if not (awaited and awaited[0].done()) and (last := self.last(question)) is not None:
            return last
        try:
            return (awaited[0] if awaited else self.request(question)).result()
        except NoThread:
            return self.last(question) or self._look_up(question).value

    def answer(self, question: _Question, *, anew: bool = False, patient: bool = False) -> _Answer:
        if refusal := self._overload(question):
            return refusal
        awaited, limit_s = self._begin(question, anew=anew, patient=patient)
        concurrent.futures.wait(awaited, limit_s)
        return self._end(question, awaited)

    async def answer_async(self, question: _Question, *, patient: bool, grace_ms: int) -> _Answer:
        if refusal := self._overload(question):
            return refusal
        awaited, limit_s = self._begin(question, anew=False, patient=patient, grace_ms=grace_ms)
        if awaited:
            with suppress(TimeoutError, NoThread):
                async with asyncio.timeout(limit_s):
                    await asyncio.wrap_future(awaited[0])
        return self._end(question, awaited)


_answers = _Answers()
_kept: dict[str, bool] = {}
"""The hosts whose addresses are renewed all the time, and whether their names are too."""


def _located(answer: _Answer, *, strict: bool) -> Located:
    if (error := answer.error) is not None and (
        not answer.values or (strict and _is_denial(error))
    ):
        is_system = isinstance(error, OSError)
        raise socket.gaierror(*error.args if is_system else (socket.EAI_NONAME, str(error)))
    return Located(list(answer.values), answer.is_confirmed)


def addresses(
    host: str, *, strict: bool = False, anew: bool = False, patient: bool = True
) -> list[str]:
    """Returns the addresses of a host, IPv4 first. Raises socket.gaierror.

    With `anew`, it waits for a new look-up, and uses the last good addresses only if that fails.
    For a name that has never had an address, a `patient` caller waits for every look-up to end.
    Other callers wait only for the first one, and then get its error.
    """
    if is_ip(host):
        return [host]
    answer = _answers.answer(_Question(ask_system, host), anew=anew, patient=patient)
    return _located(answer, strict=strict).ips


async def locate(
    host: str, *, strict: bool = False, patient: bool = True, grace_ms: int = 0
) -> Located:
    """Works like `addresses` in an event loop. `grace_ms` may lengthen the wait of GRACE_MS."""
    if is_ip(host):
        return Located([host], is_confirmed=True)
    answer = await _answers.answer_async(
        _Question(ask_system, host), patient=patient, grace_ms=grace_ms
    )
    return _located(answer, strict=strict)


async def endpoints(
    host: str, port: int, *, strict: bool = False
) -> tuple[list[tuple[str, int]], bool]:
    """Works like `locate`, but returns each address with the port to use there."""
    if is_redirected(host):
        found = await asyncio.get_running_loop().getaddrinfo(host, port, type=socket.SOCK_STREAM)
        return endpoints_in(found), True
    ips, is_confirmed = await locate(host, strict=strict)
    return [(ip, port) for ip in ips], is_confirmed


def confirmed(host: str) -> tuple[str, ...]:
    """Returns the addresses that the name service has just given a host. If there are none, it
    starts a look-up and does not wait."""
    answer = _answers.last(question := _Question(ask_system, host))
    if answer is not None and answer.is_confirmed:
        return answer.values
    _answers.renew(question)
    return ()


def refuse(host: str) -> None:
    """Looks a host up again in the background, because a connection to it has failed."""
    if not (is_ip(host) or is_redirected(host)):
        _answers.refuse(_Question(ask_system, host))


def names_of_address(ip: str) -> list[str]:
    """Returns the name of an IP address and its aliases, or nothing if it has none."""
    return list(_answers.answer(_Question(_ask_names, ip)).values)


def canonical_name(host: str) -> str:
    """Returns the name that an alias stands for (AI_CANONNAME), or else `host`."""
    return (*_answers.answer(_Question(_ask_canonical, host)).values, host)[0]


def full_name(host: str = "") -> str:
    """Works like socket.getfqdn: returns the name of the host's address, or else `host`. The
    default is this machine."""
    host = socket.gethostname() if host in ("", "0.0.0.0", "::") else host
    with suppress(OSError):
        for ip in addresses(host, patient=False):
            if names := names_of_address(ip):
                return next((name for name in names if "." in name), names[0])
    return host


def all_names(host: str) -> set[str]:
    """Returns `host`, its canonical name and the names of its addresses, in lower case."""
    names = {host}
    with suppress(OSError):
        for ip in addresses(host, patient=False):
            names.update(names_of_address(ip))
        names.add(canonical_name(host))
    return {name.lower() for name in names}


async def full_name_async(host: str = "") -> str:
    return await in_daemon_thread(lambda: full_name(host))


async def all_names_async(host: str) -> set[str]:
    return await in_daemon_thread(lambda: all_names(host))


def keep(hosts: Iterable[str], *, with_names: bool = False) -> None:
    """Makes `renew_kept` look these hosts up, so that their addresses are known when the name
    service fails. Kerberos also needs their names."""
    for host in hosts:
        _kept[host] = with_names or _kept.get(host, False)


async def renew_kept() -> None:
    """Renews the answers about the hosts of `keep` until it is cancelled."""

    async def renew(host: str) -> None:
        with suppress(OSError):
            ips = (await locate(host)).ips
            if _kept[host]:
                _answers.request(_Question(_ask_canonical, host))
                for ip in ips:
                    _answers.request(_Question(_ask_names, ip))

    async with asyncio.TaskGroup() as tasks:
        while True:
            for host in list(_kept):
                tasks.create_task(renew(host))
            await asyncio.sleep(KEEP_S)
