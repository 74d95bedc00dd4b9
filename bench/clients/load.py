"""Adapter. Sends a NameNode as many calls as it answers.

    python -m bench.clients.load HOST:PORT stat|locations|list|mkdirs|create|delete|prepare …

The program keeps `depth` calls in flight on each connection, counts them after a warm-up, and
prints one line of JSON. This module prepares the requests. The loop that sends them is in Rust
(bench/caller), because a client in Python costs more than the server.
"""

from __future__ import annotations

import argparse
import json
import resource
import subprocess
import sys
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path

from bench.clients.namenode_client import CLIENT_METHODS, Requests
from bench.servers.cpu_time import cpu_s, main_thread_cpu_s
from hdfsd.protocol.wire.messages import Message, acl, client_namenode, rpc_header
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

CALLER = Path(__file__).resolve().parents[1] / "caller"
OPERATIONS = ("stat", "locations", "list", "mkdirs", "create", "delete", "prepare")
BASE = "/bench"
PREPARED = 1000
"""The number of files that `prepare` creates for `stat`."""
PER_DIRECTORY = 1000
BLOCK_BYTES = 128 << 20
CREATE_FLAG = 1
ENDLESS = 1 << 60
PATIENCE_S = 300.0
CONNECT_S = 0.001
"""The further warm-up for each connection, in which a busy NameNode accepts it."""

MODE = acl.FsPermissionProto(perm=0o755)
STAT = client_namenode.GetFileInfoRequestProto()
LOCATIONS = client_namenode.GetBlockLocationsRequestProto(offset=0, length=BLOCK_BYTES)
LIST = client_namenode.GetListingRequestProto(startAfter=b"", needLocation=False)
MKDIRS = client_namenode.MkdirsRequestProto(masked=MODE, createParent=True)
DELETE = client_namenode.DeleteRequestProto(recursive=False)
CREATE = client_namenode.CreateRequestProto(
    masked=MODE,
    clientName="bench",
    createFlag=CREATE_FLAG,
    createParent=True,
    replication=3,
    blockSize=BLOCK_BYTES,
)


@dataclass(frozen=True)
class Load:
    """The options of the command line."""

    address: str
    operation: str
    connections: int = 2
    depth: int = 32
    warmup: float = 1.0
    seconds: float = 3.0
    calls: int = 0
    label: str = "0"
    count: int = PREPARED
    files: str = f"{BASE}/prepared/f"
    state_id: int | None = None
    server_pid: int | None = None


@dataclass(frozen=True, slots=True)
class Result:
    """The figures of a run. Rates, latencies and CPU times cover only the `measured` calls."""

    per_second: float
    p50_ms: float
    p99_ms: float
    client_cpu_us: float
    server_cpu_us: float | None
    measured: int
    answered: int
    sent: int
    errors: int
    empty: int
    """The number of replies that found no file, or have the result `false`."""
    first_error: str
    loop_cpu_us: float | None = None
    """The part of `server_cpu_us` that the server's main thread has used."""

    def checked(self) -> Result:
        """Returns this result. Raises RuntimeError unless all calls have succeeded."""
        if self.errors or self.empty or not self.measured:
            counts = f"{self.errors} errors and {self.empty} empty replies of {self.answered}"
            raise RuntimeError(f"{counts}: {self.first_error}")
        return self


def run(load: Load) -> Result:
    """Sends the calls. Raises RuntimeError if a connection fails."""
    allow_many_connections()
    pipe = subprocess.PIPE
    with subprocess.Popen([_built()], stdin=pipe, stdout=pipe, stderr=pipe, text=True) as caller:
        assert caller.stdin and caller.stdout and caller.stderr  # noqa: PT018
        print(*_job(load), sep="\n", file=caller.stdin, flush=True)
        caller.stdout.readline()
        before = _cpu_times(caller.pid, load.server_pid)
        caller.stdout.readline()
        after = _cpu_times(caller.pid, load.server_pid)
        found = {key: value for line in caller.stdout for key, value in json.loads(line).items()}
        if caller.wait():
            raise RuntimeError(caller.stderr.read().strip())
    for name, seconds in after.items():
        found[name] = (seconds - before[name]) / max(found["measured"], 1) * 1e6
    found["first_error"] = _exception(bytes(found["first_error"]))
    return Result(**{"server_cpu_us": None} | found)


def _cpu_times(client: int, server: int | None) -> dict[str, float]:
    """Returns CPU seconds by the field of Result that is computed from them."""
    times = {"client_cpu_us": cpu_s(client)}
    if server is not None:
        times |= {"server_cpu_us": cpu_s(server), "loop_cpu_us": main_thread_cpu_s(server)}
    return times


def allow_many_connections() -> None:
    """Raises the limit of open files, for this process and those that it starts."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


@cache
def _built() -> Path:
    command = ["cargo", "build", "--quiet", "--release", "--offline", "--target-dir", "target"]
    subprocess.run(command, cwd=CALLER, check=True)
    return CALLER / "target/release/caller"


def _job(load: Load) -> list[object]:
    """Returns the lines that caller/src/job.rs reads."""
    lines = [load.address, load.depth, *_periods(load), *_template(load), load.connections]
    for _ in range(load.connections):
        requests = Requests(CLIENT_PROTOCOL, load.state_id)
        lines += [requests.opening(), requests.header_tail()]
    return [line.hex() if isinstance(line, bytes) else line for line in lines]


def _periods(load: Load) -> tuple[float, int, float, int]:
    """Returns the limits of seconds and calls for the warm-up, and then for the measurement."""
    calls = load.count if load.operation == "prepare" else load.calls
    if calls:
        return PATIENCE_S, calls // 5, PATIENCE_S, calls - calls // 5
    calls = load.count if load.operation == "delete" else ENDLESS
    return load.warmup, calls // 2, load.seconds, calls - calls // 2


def _template(load: Load) -> tuple[bytes, bytes, bytes, int, int]:
    existing = load.files, 0, load.count
    directories = f"{BASE}/mkdirs-{load.label}/", PER_DIRECTORY, ENDLESS
    created = f"{BASE}/create-{load.label}/", PER_DIRECTORY, ENDLESS
    templates: dict[str, tuple[str, Message, tuple[str, int, int]]] = {
        "stat": ("getFileInfo", STAT, existing),
        "locations": ("getBlockLocations", LOCATIONS, existing),
        "list": ("getListing", LIST, existing),
        "prepare": ("create", CREATE, existing),
        "mkdirs": ("mkdirs", MKDIRS, directories),
        "create": ("create", CREATE, created),
        "delete": ("delete", DELETE, created),
    }
    method, rest, (prefix, per_directory, paths) = templates[load.operation]
    header = CLIENT_METHODS[method].request_header
    return header, prefix.encode(), rest.SerializePartialToString(), per_directory, paths


def _exception(reply_header: bytes) -> str:
    if not reply_header:
        return ""
    header = rpc_header.RpcResponseHeaderProto.FromString(reply_header)
    return f"{header.exceptionClassName}: {header.errorMsg}"[:300]


def parser() -> argparse.ArgumentParser:
    made = argparse.ArgumentParser(
        description=__doc__.splitlines()[0], argument_default=argparse.SUPPRESS
    )
    made.add_argument("address")
    made.add_argument("operation", choices=OPERATIONS)
    made.add_argument("--connections", type=int)
    made.add_argument("--depth", type=int, help="calls in flight per connection")
    made.add_argument("--warmup", type=float)
    made.add_argument("--seconds", type=float)
    made.add_argument("--calls", type=int, help="a fixed number of calls; a fifth is the warm-up")
    made.add_argument("--label", help="names the directory of a run; delete needs that of create")
    made.add_argument("--count", type=int, help="the number of paths to read, prepare or delete")
    made.add_argument("--files", help="the paths to read or prepare, without their number")
    made.add_argument("--state-id", type=int, help="the transaction an observer must have seen")
    made.add_argument("--server-pid", type=int, help="report this process's CPU time per call")
    return made


if __name__ == "__main__":
    try:
        print(json.dumps(asdict(run(Load(**vars(parser().parse_args()))))))
    except RuntimeError as error:
        sys.exit(str(error))
