"""Adapter. Compares the S3 gateway with MinIO and SeaweedFS: `make bench-s3`.

Each server keeps one copy and syncs it. wrk and curl use presigned URLs, so that the clients take
little of the processors. The servers take turns, and the table has the medians.
"""

from __future__ import annotations

import argparse
import os
import re
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path
from statistics import median
from time import perf_counter
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from bench.report import pages
from bench.report.figures import markdown, number
from bench.report.machine_facts import ROOT
from hdfsd.testing import Cluster
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process
from tests.support.real.s3 import MIB, s3_client
from tests.support.waiting import wait_for

PART = "s3"
PEERS = Path(os.environ.get("HDFSD_S3_PEERS") or ROOT / ".hadoop/s3-peers") / "bin"
KEY = {"AWS_ACCESS_KEY_ID": "benchmark", "AWS_SECRET_ACCESS_KEY": "benchmark"}
BUCKET, OBJECTS, LARGE_MIB, UPLOADS = "bench", 1000, 256, 64
OURS, FSSPEC = "hdfsd", "`hdfsd.fsspec`"
WRITING, READING = (f"{verb} {LARGE_MIB} MiB, MiB/s" for verb in ("writing", "reading"))
Turn = Callable[[], float]


def start_peers(stack: ExitStack, top: Path) -> dict[str, Mapping[str, str]]:
    """Returns the variables for the clients of each peer."""
    minio, console, *ports = free_ports(10)
    names = [
        f"{one}.port{kind}" for one in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")
    ]
    own = {
        "MINIO_ROOT_USER": "benchmark",
        "MINIO_ROOT_PASSWORD": "benchmark",
        "MINIO_UPDATE": "off",
    }
    commands = {
        "minio": [
            "server",
            f"--address={HOST}:{minio}",
            f"--console-address={HOST}:{console}",
            top / "m",
        ],
        "weed": [
            *("server", "-s3", f"-dir={top}", f"-ip={HOST}", f"-ip.bind={HOST}"),
            *(f"-{name}={port}" for name, port in zip(names, ports, strict=True)),
            *("-s3.port.iceberg=0", "-volume.max=100", "-master.volumeSizeLimitMB=1024"),
            "-master.telemetry=false",
        ],
    }
    for (name, words), port in zip(commands.items(), (minio, ports[0]), strict=True):
        command = [str(word) for word in (PEERS / name, *words)]
        stack.enter_context(Process(command, top / f"{name}.log", env=KEY | own)).wait_for_port(
            port
        )
    subprocess.run(
        [PEERS / "weed", "shell", f"-master={HOST}:{ports[2]}.{ports[3]}"],
        input=b"fs.configure -locationPrefix=/buckets/ -fsync -apply\n",
        capture_output=True,
        check=True,
    )
    found = {"MinIO": minio, "SeaweedFS": ports[0]}
    return {name: KEY | {"AWS_ENDPOINT_URL": f"http://{HOST}:{found[name]}"} for name in found}


def fill(s3: Any) -> None:
    def create() -> bool:
        with suppress(BotoCoreError, ClientError):
            return bool(s3.create_bucket(Bucket=BUCKET))
        return False

    def put(index: int) -> None:
        s3.put_object(Bucket=BUCKET, Key=f"small/{index:04}", Body=os.urandom(4096))

    wait_for("the bucket", create)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(put, range(OBJECTS)))


def signed(s3: Any, operation: str, **parameters: str) -> str:
    return s3.generate_presigned_url(operation, {"Bucket": BUCKET, **parameters})


def wrk(url: str, script: Path, seconds: int) -> float:
    """Returns the requests per second of 16 connections. Raises RuntimeError if one fails."""
    output = subprocess.check_output(
        ["wrk", "-t1", "-c16", f"-d{seconds}", "-s", script, url], text=True
    )
    if "Non-2xx" in output or not (found := re.search(r"Requests/sec: *([\d.]+)", output)):
        raise RuntimeError(output)
    return float(found[1])


def heads(url: str, count: int = 2000) -> float:
    """Returns the requests per second of curl, because wrk waits for the body of a HEAD."""
    began = perf_counter()
    config = f'url="{url}"\n'.encode() * count
    command = ["curl", "-fsSI", "--parallel", "--parallel-max", "16", "-K-"]
    subprocess.run(command, input=config, capture_output=True, check=True)
    return count / (perf_counter() - began)


def curl(*words: str | Path) -> None:
    subprocess.run(["curl", "-fsS", "-o", os.devnull, *words], check=True)


def mib_per_second(work: Callable[[], object]) -> float:
    began = perf_counter()
    work()
    return LARGE_MIB / (perf_counter() - began)


def turns_of(s3: Any, top: Path, seconds: int) -> dict[str, Turn]:
    get, put = (partial(wrk, script=top / name, seconds=seconds) for name in ("get", "put"))
    small, large = ({"Key": key} for key in ("small/0001", "large"))
    return {
        "reading 4 KiB, /s": partial(get, signed(s3, "get_object", **small)),
        "`HEAD`, /s": partial(heads, signed(s3, "head_object", **small)),
        "listing 1,000 keys, /s": partial(get, signed(s3, "list_objects_v2", Prefix="small/")),
        "listing 10 of them, /s": partial(get, signed(s3, "list_objects_v2", Prefix="small/051")),
        "replacing 4 KiB, /s": partial(put, signed(s3, "put_object", Key="replaced")),
        WRITING: partial(
            mib_per_second, partial(curl, "-T", top / "large", signed(s3, "put_object", **large))
        ),
        READING: partial(mib_per_second, partial(curl, signed(s3, "get_object", **large))),
    }


def peak_mib(cluster: Cluster, s3: Any, source: Path) -> float:
    """Returns the gateway's highest memory after many uploads at once."""
    urls = [signed(s3, "put_object", Key=f"many/{index}") for index in range(UPLOADS)]
    with ThreadPoolExecutor(UPLOADS) as pool:
        list(pool.map(partial(curl, "-T", source), urls))
    status = Path(f"/proc/{cluster['s3'].pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=2, help="the time for each turn of wrk")
    options = parser.parse_args()
    with ExitStack() as stack:
        top = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hdfsd-bench-")))
        (top / "get").touch()
        (top / "put").write_text('wrk.method = "PUT"\nwrk.body = string.rep("x", 4096)\n')
        (top / "large").write_bytes(os.urandom(LARGE_MIB * MIB))
        cluster = stack.enter_context(Cluster(datanodes=1, s3=True, directory=top / "cluster"))
        turns: dict[str, dict[str, Turn]] = {}
        for name, env in (start_peers(stack, top) | {OURS: cluster.env}).items():
            # SeaweedFS fails some requests while it creates its first volumes.
            fill(s3 := stack.enter_context(closing(s3_client(env, attempts=10))))
            turns[name] = turns_of(s3, top, options.seconds)
        turns[FSSPEC] = {
            WRITING: partial(mib_per_second, partial(cluster.fs.put_file, top / "large", "/large")),
            READING: partial(mib_per_second, partial(cluster.fs.cat_file, "/large")),
        }
        found: dict[tuple[str, str], list[float]] = defaultdict(list)
        for _ in range(options.rounds):
            for row in turns[OURS]:
                for name in (name for name in turns if row in turns[name]):
                    os.sync()
                    found[row, name].append(turns[name][row]())
        memory = peak_mib(cluster, s3, top / "large")
    rows = [
        [row, *(number(median(found[row, name])) if found[row, name] else "" for name in turns)]
        for row in turns[OURS]
    ]
    peak = f"With {UPLOADS} such uploads at once, the gateway's memory peaks at {memory:.0f} MiB."
    content = pages.show(pages.paragraphs([markdown(["work", *turns], rows), peak]))
    if pages.is_plain_installation():
        pages.update(pages.BENCHMARKS, {PART: content})


if __name__ == "__main__":
    main()
