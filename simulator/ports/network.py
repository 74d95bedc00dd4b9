"""Driver. A simulated network (ports.network): latency, cuts, resets, machines that fall silent.

It simulates the faults that the system must survive:

- slow and uneven delivery; reads that end anywhere in a message;
- connections that are reset while bytes are on their way, or deliver them after a newer one;
- cuts in one direction or both: after a short one the bytes arrive, as TCP sends them again; in a
  long one both ends lose the connection after `give_up_ms`;
- paths that lose a share of their packets, which TCP repeats after pauses that double;
- a slow name service, and last good addresses that belong to other machines;
- a killed process (its connections close), a machine without power (its connections fall silent),
  and a paused process (its machine still accepts connections but does not answer).

The bytes of one connection arrive in order or not at all; there is no order between connections.
"""

from __future__ import annotations

import asyncio
import errno
import math
import zlib
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from hdfsd.base.errors import ConfigError, ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.login import Login
from hdfsd.protocol.transfer.link_renewal import LinkWatch, Probe, connect_promptly
from hdfsd.protocol.transfer.stuck_links import LinkState
from simulator.ports.loop import Lane, SimLoop
from simulator.ports.randomness import SimDice

ANY_HOSTS = ("", "0.0.0.0", "::")
FIRST_EPHEMERAL_PORT = 32768
HIGH_WATER_BYTES = 1 << 16
"""The number of unread bytes above which the writer is paused, unless it sets other limits."""
RESEND_S, RESEND_SYN_S = 0.2, 1.0
"""Linux's first pause before it repeats lost data, and a lost attempt to connect."""


@dataclass(frozen=True, slots=True)
class NetworkFaults:
    """Random faults of the network; cuts are made explicitly."""

    latency_ms: tuple[float, float] = (0.05, 0.4)
    slow_chance: float = 0.01
    """The probability that a chunk takes `slow_ms` longer."""
    slow_ms: tuple[float, float] = (1.0, 40.0)
    split_chance: float = 0.1
    """The probability that a chunk arrives in two pieces."""
    reset_mean_ms: float | None = None
    """The mean time until a connection is reset; None if there are no random resets."""
    give_up_ms: int = 30_000
    """The duration of a cut after which a connection is lost at both ends."""


def _repetitions(elapsed_s: float, pause_s: float) -> int:
    """Returns how often TCP has repeated a packet that it first sent `elapsed_s` ago."""
    return int(math.log2(elapsed_s / pause_s + 1))


@dataclass(frozen=True, slots=True)
class _Closed:
    """The last item in a pipe: a normal end, or an error."""

    error: int | None


class SimHost:
    """A machine on the network."""

    def __init__(self, name: str, ip: str) -> None:
        self.name = name
        self.ip = ip
        self.down_since_s: float | None = None
        """When the machine lost power; None while it has power."""
        self.listeners: dict[int, SimListener] = {}
        self.next_port = FIRST_EPHEMERAL_PORT
        self.transports: dict[SimTransport, None] = {}

    def take_port(self) -> int:
        self.next_port += 1
        return self.next_port - 1


class Fabric:
    """All machines, and the paths between them."""

    def __init__(self, loop: SimLoop, dice: SimDice, faults: NetworkFaults) -> None:
        self.loop = loop
        self.dice = dice
        self.faults = faults
        self.repaired_s = 0.0
        """When a path or a machine last returned."""
        self.backs_off = False
        """Whether data and attempts to connect that a cut has stopped wait for TCP's next
        repetition. Otherwise, they continue at the moment of the repair, which suits the worlds
        whose time limits are far shorter than real ones."""
        self._hosts: dict[str, SimHost] = {}
        """The machines by name and by IP address."""
        self._addresses: dict[str, SimHost | None] = {}
        self.shared_names: dict[str, Callable[[str], Sequence[str]]] = {}
        """The function that gives a machine the hosts behind each shared name."""
        self.look_up_s = 0.0
        """The time that the first look-up of a name takes in each process."""
        self.old_addresses: dict[tuple[str, str], tuple[SimHost, list[SimTransport]]] = {}
        """The machine to which a name wrongly leads, with the connections that went there. The key
        is the machine that is misled, and that name."""
        self.unanswered: set[tuple[str, str]] = set()
        """The keys of `old_addresses` about which the name service gives no answer."""
        self._cuts: dict[tuple[str, str], float] = {}
        """The time of each cut, by the IP addresses of source and target."""
        self.losses: dict[tuple[str, str], float] = {}
        """The share of lost packets, by the names of source and target."""
        self._pipes: dict[_Pipe, None] = {}
        self._changed = asyncio.Event()
        self.on_arrival: Callable[[str, str], bool] | None = None
        """The function to call with the names of sender and receiver before bytes arrive. If it
        returns False, the connection is reset."""

    def add_host(self, name: str) -> SimHost:
        high, low = divmod(len(self._hosts) // 2 + 1, 256)
        host = SimHost(name, f"10.0.{high}.{low}")
        self._hosts[name] = self._hosts[host.ip] = host
        return host

    def add_address(self, address: str, host: SimHost | None) -> None:
        """Lets a further address lead to a machine, or to none. Open connections stay."""
        self._addresses[address] = host

    def resolve(self, name: str) -> SimHost | None:
        return self._hosts.get(name) or self._addresses.get(name)

    def keep_old_address(
        self, machine: str, name: str, owner: str, *, is_confirmed: bool = False
    ) -> Callable[[], None]:
        """Lets a machine's new connections to `name` lead to `owner`; with `is_confirmed`, the name
        service agrees. Returns the repair, which ends those connections, as io.network does."""
        self.loop.note(f"for {machine}, {name} still has the address of {owner}")
        self.old_addresses.setdefault((machine, name), (self._hosts[owner], []))
        if not is_confirmed:
            self.unanswered.add((machine, name))

        def repair() -> None:
            self.unanswered.discard((machine, name))
            _, connections = self.old_addresses.pop((machine, name), (None, []))
            for near in connections:
                _reset(near, near.pipe.receiver)

        return repair

    def latency_s(self) -> float:
        faults = self.faults
        latency_ms = self.dice.between(*faults.latency_ms)
        if self.dice.chance(faults.slow_chance):
            latency_ms += self.dice.between(*faults.slow_ms)
        return latency_ms / 1000

    def resending_s(self, pause_s: float, *paths: tuple[SimHost, SimHost]) -> float:
        """Returns the time that losses cost until a packet has passed all of these paths."""
        if not self.losses:
            return 0.0
        shares = [self.losses.get((source.name, target.name), 0) for source, target in paths]
        delay_s = 0.0
        while delay_s < 20 * pause_s and any(map(self.dice.chance, shares)):
            delay_s = 2 * delay_s + pause_s
        return delay_s

    # -- cuts

    def cut(self, source: SimHost, target: SimHost) -> None:
        """Blocks the path from source to target; the other direction does not change."""
        if (source.ip, target.ip) not in self._cuts:
            self.loop.note(f"cut {source.name} -> {target.name}")
            self._cuts[source.ip, target.ip] = self.loop.time()
            self.watch(source, target)

    def repair(self, source: SimHost, target: SimHost) -> None:
        if self._cuts.pop((source.ip, target.ip), None) is not None:
            self.loop.note(f"repair {source.name} -> {target.name}")
            self.changed()

    def hold(self, source: SimHost, text: bytes) -> Callable[[], None]:
        """Stops each present connection of a machine at the next data that contains `text`. What
        was sent stays on its way after a close. Returns the function that delivers it."""
        self.loop.note(f"hold the connections of {source.name} at {text.decode()}")
        pipes = [end.pipe for end in source.transports]
        for pipe in pipes:
            pipe.held_at = text

        def deliver() -> None:
            for pipe in pipes:
                pipe.held_at = None
                pipe.pump()

        return deliver

    def is_held(self, source: SimHost) -> bool:
        return any(end.pipe.held_at for end in source.transports)

    def partition(self, near: Sequence[SimHost], far: Sequence[SimHost]) -> None:
        """Cuts both directions between two groups."""
        for one in near:
            for other in far:
                self.cut(one, other)
                self.cut(other, one)

    def repair_all(self) -> None:
        """Repairs every cut; machines without power stay off."""
        self.loop.note("repair all paths")
        self._cuts.clear()
        self.changed()

    def blocked_since(self, source: SimHost, target: SimHost) -> float | None:
        """Returns when the path from source to target was blocked, or None while it is open."""
        times = (self._cuts.get((source.ip, target.ip)), source.down_since_s, target.down_since_s)
        return min((time_s for time_s in times if time_s is not None), default=None)

    def blocked(self, source: SimHost, target: SimHost) -> bool:
        return self.blocked_since(source, target) is not None

    def changed(self) -> None:
        """Continues everything that waited for a path. Call it when paths may be open again."""
        self.repaired_s = self.loop.time()
        self._changed.set()
        self._changed = asyncio.Event()
        for pipe in list(self._pipes):
            pipe.pump()

    def watch(self, source: SimHost, target: SimHost) -> None:
        """Drops the connections between two machines unless their path is open again in time."""
        for pipe in list(self._pipes):
            if (pipe.sender.host, pipe.receiver.host) == (source, target):
                pipe.watch()

    # -- machines

    def power_off(self, host: SimHost) -> None:
        """Silences the machine: its ends of connections disappear without notice to the others."""
        host.down_since_s = self.loop.time()
        host.listeners.clear()
        for transport in list(host.transports):
            transport.vanish()
        for pipe in list(self._pipes):
            if pipe.sender.host is host:
                pipe.stop()
            elif pipe.receiver.host is host:
                pipe.watch()

    def power_on(self, host: SimHost) -> None:
        host.down_since_s = None
        self.changed()
        for pipe in list(self._pipes):
            if pipe.receiver.host is host:
                self.later(self.faults.give_up_ms / 1000, pipe.probe)

    # -- connecting

    async def path(self, source: SimHost, target: SimHost) -> None:
        """Waits until an attempt to connect finds both directions open."""
        pause_s = RESEND_SYN_S
        while self.blocked(source, target) or self.blocked(target, source):
            await (asyncio.sleep(pause_s) if self.backs_off else self._changed.wait())
            pause_s *= 2

    def probe(self, source: SimHost, target: SimHost) -> Callable[[], bool]:
        """Starts a transfer.link_renewal.Probe."""
        is_open = not (self.blocked(source, target) or self.blocked(target, source))
        return lambda: is_open

    def join(self, pipe: _Pipe) -> None:
        self._pipes[pipe] = None

    def leave(self, pipe: _Pipe) -> None:
        self._pipes.pop(pipe, None)

    def later(self, delay_s: float, callback: Callable[..., object], *args: Any) -> None:
        """Sets a timer of the network itself, which does not depend on any process."""
        self.loop.call_at(
            self.loop.time() + delay_s, callback, *args, context=self.loop.world.context
        )


class SimListener:
    """A listening port of one process."""

    def __init__(
        self, host: SimHost, address: Address, lane: Lane, factory: Callable[[], asyncio.Protocol]
    ) -> None:
        self.host = host
        self.lane = lane
        self.factory = factory
        self.accepted: dict[SimTransport, None] = {}
        self._address = address

    @property
    def address(self) -> Address:
        return self._address

    async def close(self) -> None:
        self.stop()
        for transport in list(self.accepted):
            transport.abort()

    def accept(self, transport: SimTransport) -> None:
        """Accepts a connection, or resets it if the port was closed in the meantime."""
        if self.host.listeners.get(self._address.port) is self:
            transport.start(self.factory())
        else:
            transport.abort()

    def stop(self) -> None:
        if self.host.listeners.get(self._address.port) is self:
            del self.host.listeners[self._address.port]


class SimNetwork:
    """The network as seen by one process on one machine."""

    def __init__(self, fabric: Fabric, host: SimHost, lane: Lane) -> None:
        self._fabric = fabric
        self._host = host
        self._lane = lane
        self.login: Login | None = None
        self._known_s: dict[str, float] = {}
        """The time from which this process has an address for each name."""

    async def listen(
        self, address: Address, factory: Callable[[], asyncio.Protocol]
    ) -> SimListener:
        return self.listen_now(address, factory)

    def listen_now(self, address: Address, factory: Callable[[], asyncio.Protocol]) -> SimListener:
        host = self._host
        if address.host not in (*ANY_HOSTS, host.name, host.ip):
            raise ConfigError(f"can't listen on {address}: not an address of {host.name}")
        port = address.port or host.take_port()
        if port in host.listeners:
            raise ConfigError(f"can't listen on {address}: Address already in use")
        listener = SimListener(host, Address(address.host, port), self._lane, factory)
        host.listeners[port] = listener
        return listener

    async def hosts_of(self, name: str, *, by_name: bool = True) -> Sequence[str]:
        await asyncio.sleep(self._fabric.latency_s())
        if (answer := self._fabric.shared_names.get(name)) is not None:
            return answer(self._host.name)
        host = self._fabric.resolve(name)
        return [] if host is None else [host.name if by_name else host.ip]

    async def look_up(self, host: str) -> bool:
        """Implements ports.network.look_up."""
        fabric, now_s = self._fabric, self._fabric.loop.time()
        is_name = (found := fabric.resolve(host)) is not None and host != found.ip
        left_s = self._known_s.setdefault(host, now_s + is_name * fabric.look_up_s) - now_s
        if left_s > 0:
            await asyncio.sleep(left_s)
            return True
        return (
            not (is_name and fabric.look_up_s) and (self._host.name, host) not in fabric.unanswered
        )

    async def connect[P: asyncio.BaseProtocol](
        self, address: Address, factory: Callable[[], P], *, deadline_ms: int
    ) -> P:
        old = self._fabric.old_addresses.get((self._host.name, address.host))
        target = self._fabric.resolve(address.host) if old is None else old[0]
        if target is None:
            raise ConnectFailed(f"{address}: Name or service not known")
        made: list[SimTransport] = []
        attempt = partial(self._connect, target, address, factory, made)

        async def find_probe() -> Probe:
            return partial(self._fabric.probe, self._host, target)

        try:
            async with asyncio.timeout(deadline_ms / 1000):
                await self.look_up(address.host)
                if not self._fabric.backs_off:
                    return await attempt()
                protocol = await connect_promptly(attempt, find_probe)
                if awaits_reply := getattr(protocol, "awaits_reply", None):
                    LinkWatch(_SimLink(made[-1]), awaits_reply)
                return protocol
        except TimeoutError:
            raise ConnectFailed(f"{address}: no connection in {deadline_ms} ms") from None
        finally:
            for transport in made:
                if transport.protocol is None:
                    transport.abort()
                elif old is not None:
                    old[1].append(transport)
                    if self._fabric.old_addresses.get((self._host.name, address.host)) is not old:
                        self._fabric.later(0, _reset, transport, transport.pipe.receiver)

    async def _connect[P: asyncio.BaseProtocol](
        self, target: SimHost, address: Address, factory: Callable[[], P], made: list[SimTransport]
    ) -> P:
        fabric = self._fabric
        lost_s = fabric.resending_s(RESEND_SYN_S, (self._host, target), (target, self._host))
        await asyncio.sleep(fabric.latency_s() + lost_s)
        await fabric.path(self._host, target)
        listener = target.listeners.get(address.port)
        if listener is None or not listener.lane.alive:
            await asyncio.sleep(fabric.latency_s())
            raise ConnectFailed(f"{address}: Connection refused")
        near = _join(fabric, self._host, self._lane, listener, address.port)
        made.append(near)
        await asyncio.sleep(fabric.latency_s())
        if near.is_closing():
            raise ConnectFailed(f"{address}: Connection reset by peer")
        protocol = factory()
        near.start(protocol)
        return protocol

    def die(self) -> None:
        """Closes everything that the process had open, after it has ended."""
        for listener in list(self._host.listeners.values()):
            if listener.lane is self._lane:
                listener.stop()
        for transport in list(self._host.transports):
            if transport.lane is self._lane:
                transport.die()


class _SimLink:
    """The kernel's view of a connection (transfer.link_renewal.Link)."""

    def __init__(self, near: SimTransport) -> None:
        self._near, self._far = near, near.pipe.receiver

    def __str__(self) -> str:
        return self._far.host.name

    def state(self) -> LinkState | None:
        near, far, now_s = self._near, self._far, self._near.fabric.loop.time()
        if near.is_closing():
            return None
        lost_s, since = near.pipe.lost_s, near.fabric.blocked_since
        times = [lost_s, since(near.host, far.host), since(far.host, near.host)]
        if (reply_s := far.pipe.lost_s) is not None:
            # After a repair, the silence lasts until the next keep-alive.
            if now_s < reply_s + math.ceil(near.fabric.repaired_s - reply_s):
                times.append(reply_s)
        heard_s = min((time_s for time_s in times if time_s is not None), default=now_s)
        silent_s = now_s - max(heard_s, near.received_s)
        return LinkState(
            retransmits=0 if lost_s is None else _repetitions(now_s - lost_s, RESEND_S),
            keepalives=int(silent_s) if lost_s is None else 0,
            silent_ms=round(1000 * silent_s),
            no_data_ms=round(1000 * (now_s - near.received_s)),
        )

    def probe(self) -> Callable[[], bool]:
        return self._near.fabric.probe(self._near.host, self._far.host)

    def reset(self) -> None:
        self._near.drop(errno.ECONNABORTED)
        self._near.pipe.send(_Closed(errno.ECONNRESET))


def _join(
    fabric: Fabric, source: SimHost, lane: Lane, listener: SimListener, port: int
) -> SimTransport:
    """Returns the near end of a new connection; the far end is accepted in the listener's lane."""
    near_name, far_name = (source.ip, source.take_port()), (listener.host.ip, port)
    near = SimTransport(fabric, source, lane, near_name, far_name)
    far = SimTransport(fabric, listener.host, listener.lane, far_name, near_name)
    near.pipe, far.pipe = _Pipe(fabric, near, far), _Pipe(fabric, far, near)
    fabric.loop.note(f"connect {source.name}:{near_name[1]} -> {listener.host.name}:{port}")
    listener.accepted[far] = None
    far.on_gone = lambda: listener.accepted.pop(far, None)
    fabric.loop.call_soon(listener.accept, far, context=listener.lane.context)
    mean_ms = fabric.faults.reset_mean_ms
    if mean_ms is not None:
        fabric.later(fabric.dice.between(0, 2 * mean_ms) / 1000, _reset, near, far)
    return near


def _reset(near: SimTransport, far: SimTransport) -> None:
    """Resets the connection at both ends; bytes on their way are lost."""
    if not near.is_closing() and not far.is_closing():
        _cut_short(near, far)


def _cut_short(near: SimTransport, far: SimTransport) -> None:
    """Resets the connection like `_reset`, even if one end has closed and its bytes are still on
    their way."""
    near.fabric.loop.note(f"reset {near.host.name} -> {far.host.name}")
    for end in (near, far):
        end.drop(errno.ECONNRESET)


class _Pipe:
    """One direction of a connection: the items on their way, each with its arrival time."""

    def __init__(self, fabric: Fabric, sender: SimTransport, receiver: SimTransport) -> None:
        self.fabric = fabric
        self.sender = sender
        self.receiver = receiver
        self._under_way: deque[tuple[float, bytes | _Closed]] = deque()
        self.lost_s: float | None = None
        """When a cut stopped the first item, while TCP backs off."""
        self.held_at: bytes | None = None
        """The text at which a relay or a queue on the way keeps the items back."""
        fabric.join(self)

    @property
    def resets(self) -> bool:
        """Whether a reset is on its way."""
        last = self._under_way[-1][1] if self._under_way else None
        return isinstance(last, _Closed) and last.error is not None

    def send(self, item: bytes | _Closed) -> None:
        due_s = self.fabric.loop.time() + self.fabric.latency_s()
        due_s += self.fabric.resending_s(RESEND_S, (self.sender.host, self.receiver.host))
        if self._under_way:
            due_s = max(due_s, self._under_way[-1][0])
        if isinstance(item, bytes) and self.fabric.dice.chance(self.fabric.faults.split_chance):
            middle = self.fabric.dice.below(len(item) + 1)
            self._under_way.append((due_s, item[:middle]))
            due_s += self.fabric.latency_s()
            item = item[middle:]
        self._under_way.append((due_s, item))
        self.fabric.join(self)
        self.fabric.later(due_s - self.fabric.loop.time(), self.pump)

    def pump(self) -> None:
        """Delivers the items that are due, unless the path is cut."""
        loop = self.fabric.loop
        while self._under_way and self.lost_s is None:
            if self.fabric.blocked(self.sender.host, self.receiver.host):
                if self.fabric.backs_off:
                    self.lost_s = loop.time()
                    self.fabric.later(RESEND_S, self._repeat, self.lost_s, RESEND_S)
                return
            due_s, item = self._under_way[0]
            if due_s > loop.time():
                self.fabric.later(due_s - loop.time(), self.pump)
                return
            if self.held_at and isinstance(item, bytes) and self.held_at in item:
                return
            self._under_way.popleft()
            if isinstance(item, _Closed):
                self.stop()
                self.receiver.end(item.error)
            elif self._may_arrive():
                self.receiver.arrive(item)
            else:
                _cut_short(self.sender, self.receiver)

    def _repeat(self, lost_s: float, pause_s: float) -> None:
        if lost_s != self.lost_s:
            return
        if self.fabric.blocked(self.sender.host, self.receiver.host):
            self.fabric.later(2 * pause_s, self._repeat, lost_s, 2 * pause_s)
        else:
            self.lost_s = None
            self.pump()

    def _may_arrive(self) -> bool:
        asked = self.fabric.on_arrival
        return asked is None or asked(self.sender.host.name, self.receiver.host.name)

    def probe(self) -> None:
        """Sends a keep-alive. A machine that has lost the connection answers with a reset."""
        if not self.fabric.blocked(self.sender.host, self.receiver.host):
            self.receiver.arrive(b"")

    def stop(self) -> None:
        """Drops everything that is on its way."""
        self._under_way.clear()
        self.lost_s = None
        self.fabric.leave(self)

    def watch(self) -> None:
        """Drops the connection if its path stays cut for too long."""
        fabric = self.fabric
        since_s = fabric.blocked_since(self.sender.host, self.receiver.host)
        if since_s is None:
            return
        rest_s = since_s + fabric.faults.give_up_ms / 1000 - fabric.loop.time()
        if rest_s > 0.001:
            fabric.later(rest_s, self.watch)
            return
        for end in (self.sender, self.receiver):
            end.drop(errno.ETIMEDOUT)


class SimTransport(asyncio.Transport):
    """One end of a connection."""

    def __init__(
        self,
        fabric: Fabric,
        host: SimHost,
        lane: Lane,
        own_name: tuple[str, int],
        peer_name: tuple[str, int],
    ) -> None:
        super().__init__({"sockname": own_name, "peername": peer_name})
        self.fabric = fabric
        self.host = host
        self.lane = lane
        self.protocol: asyncio.BaseProtocol | None = None
        self.pipe: _Pipe
        self.received_s = fabric.loop.time()
        """When data last arrived."""
        self.on_gone: Callable[[], object] = _nothing
        self._arrived: deque[bytes | _Closed] = deque()
        self._reading = True
        self._delivering = False
        self._closing = False
        self._eof_sent = False
        self._unread_bytes = 0
        """The number of bytes written here that the peer's protocol has not read yet."""
        self._high_bytes, self._low_bytes = HIGH_WATER_BYTES, HIGH_WATER_BYTES // 4
        self._writing_paused = False
        host.transports[self] = None

    def start(self, protocol: asyncio.BaseProtocol) -> None:
        """Hands the connection to its protocol, followed by the data that has already arrived."""
        self.protocol = protocol
        if self._closing:
            return
        self._call(protocol.connection_made, self)
        self._deliver_soon()

    # -- asyncio.Transport: state

    def is_closing(self) -> bool:
        return self._closing

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        self.protocol = protocol

    def get_protocol(self) -> asyncio.BaseProtocol:
        assert self.protocol is not None
        return self.protocol

    def is_reading(self) -> bool:
        return self._reading and not self._closing

    def pause_reading(self) -> None:
        self._reading = False

    def resume_reading(self) -> None:
        self._reading = True
        self._deliver_soon()

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._high_bytes = HIGH_WATER_BYTES if high is None else high
        self._low_bytes = self._high_bytes // 4 if low is None else low

    def get_write_buffer_size(self) -> int:
        return self._unread_bytes

    def get_write_buffer_limits(self) -> tuple[int, int]:
        return self._low_bytes, self._high_bytes

    # -- asyncio.Transport: writing and ending

    def write(self, data: bytes | bytearray | memoryview[Any]) -> None:
        assert not self._eof_sent or self._closing, "a write after write_eof"
        if self._closing or not data or not self.lane.alive:
            return
        self._unread_bytes += len(data)
        self.pipe.send(bytes(data))
        if self._unread_bytes > self._high_bytes and not self._writing_paused:
            self._writing_paused = True
            self.get_protocol().pause_writing()

    def can_write_eof(self) -> bool:
        return True

    def write_eof(self) -> None:
        if not self._eof_sent and not self._closing and self.lane.alive:
            self._eof_sent = True
            self.pipe.send(_Closed(None))

    def close(self) -> None:
        """Sends all written data, then closes."""
        if not self._closing and self.lane.alive:
            self._say_closed(None)
            self._closing = True
            self._lose_soon(None)

    def abort(self) -> None:
        """Closes at once; data on its way may be lost."""
        if not self._closing and self.lane.alive:
            lossy = self.fabric.dice.chance(0.5)
            if lossy:
                self.pipe.stop()
            self._say_closed(errno.ECONNRESET if lossy else None)
            self._closing = True
            self._lose_soon(None)

    def _say_closed(self, error: int | None) -> None:
        if error is not None or not self._eof_sent:
            self.pipe.send(_Closed(error))
        self._eof_sent = True

    # -- events from the network

    def arrive(self, data: bytes) -> None:
        if not self._closing:
            if data:
                self.received_s = self.fabric.loop.time()
                self._arrived.append(data)
                self._deliver_soon()
        elif not self.pipe.resets:
            # This end is closed, so the machine answers with a reset. It does so every time,
            # because a reset may be lost in a power failure.
            self.pipe.send(_Closed(errno.ECONNRESET))

    def end(self, error: int | None) -> None:
        """Handles the peer's close; a reset discards unread data."""
        if self._closing:
            return
        if error is not None:
            self._arrived.clear()
        self._arrived.append(_Closed(error))
        self._deliver_soon()

    def drop(self, error: int) -> None:
        """Loses the connection immediately."""
        self.pipe.stop()
        self._arrived.clear()
        if not self._closing:
            self._closing = True
            self._lose_soon(OSError(error, _TEXTS[error]))

    def die(self) -> None:
        """Closes the socket of a process that has ended, with a reset if data is unread."""
        if not self._closing:
            reset = bool(self._arrived) or self.fabric.dice.chance(0.5)
            self._say_closed(errno.ECONNRESET if reset else None)
        self._leave()

    def vanish(self) -> None:
        """Forgets the connection after a power failure, without sending anything."""
        self.pipe.stop()
        self._leave()

    def _leave(self) -> None:
        self._closing = True
        self._arrived.clear()
        self.host.transports.pop(self, None)
        self.on_gone()

    def _lose_soon(self, error: Exception | None) -> None:
        self.fabric.loop.call_soon(self._lose, error, context=self.lane.context)

    def _lose(self, error: Exception | None) -> None:
        self._leave()
        if self.protocol is not None:
            self.fabric.loop.note(f"{self.host.name} loses a connection: {error or 'closed'}")
            self._call(self.protocol.connection_lost, error)

    # -- delivery

    def _deliver_soon(self) -> None:
        if self._arrived and self._reading and self.protocol is not None and not self._delivering:
            self._delivering = True
            self.fabric.loop.call_soon(self._deliver, context=self.lane.context)

    def _deliver(self) -> None:
        self._delivering = False
        data = bytearray()
        while self._arrived and isinstance(self._arrived[0], bytes):
            item = self._arrived.popleft()
            assert isinstance(item, bytes)
            data += item
        if self._closing:
            return
        if data and not self._reading:
            self._arrived.appendleft(bytes(data))
            return
        if data:
            self.fabric.loop.note(f"{self.host.name} reads {len(data)}:{zlib.crc32(data):08x}")
            self._give(bytes(data))
            self.pipe.receiver._read_by_peer(len(data))
        if self._arrived and self._reading and not self._closing:
            closed = self._arrived.popleft()
            assert isinstance(closed, _Closed)
            self._ended(closed)

    def _give(self, data: bytes) -> None:
        protocol = self.protocol
        if isinstance(protocol, asyncio.BufferedProtocol):
            rest = memoryview(data)
            while rest and not self._closing:
                buffer = memoryview(protocol.get_buffer(len(rest)))
                count = min(len(buffer), len(rest))
                buffer[:count] = rest[:count]
                self._call(protocol.buffer_updated, count)
                rest = rest[count:]
        else:
            assert isinstance(protocol, asyncio.Protocol)
            self._call(protocol.data_received, data)

    def _ended(self, closed: _Closed) -> None:
        error = None if closed.error is None else OSError(closed.error, _TEXTS[closed.error])
        stays_open = False
        if error is None and isinstance(self.protocol, asyncio.Protocol):
            stays_open = bool(self._call(self.protocol.eof_received))
        if not stays_open and not self._closing:
            if error is None:
                self._say_closed(None)
            self._closing = True
            self._lose(error)

    def _read_by_peer(self, count: int) -> None:
        self._unread_bytes -= count
        if self._writing_paused and self._unread_bytes <= self._low_bytes:
            self.fabric.loop.call_soon(self._resume_writing, context=self.lane.context)

    def _resume_writing(self) -> None:
        if self._writing_paused and not self._closing:
            self._writing_paused = False
            self._call(self.get_protocol().resume_writing)

    def _call(self, callback: Callable[..., Any], *args: Any) -> Any:
        """Runs a callback of the protocol; an exception ends the connection, as in asyncio."""
        try:
            return callback(*args)
        except Exception as error:  # noqa: BLE001 - passed to the exception handler, as in asyncio
            self.fabric.loop.call_exception_handler(
                {"message": f"{callback} failed", "exception": error}
            )
            self.drop(errno.ECONNABORTED)
            return None


_TEXTS = {
    errno.ECONNRESET: "Connection reset by peer",
    errno.ETIMEDOUT: "Connection timed out",
    errno.ECONNABORTED: "Software caused connection abort",
}


def _nothing() -> None: ...
