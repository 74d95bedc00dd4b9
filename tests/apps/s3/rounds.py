"""Adapter. `rounds.py CLIENT TOOLS` lets a client of S3 write and read until its input ends.

Each round uses a new prefix. The clients get the endpoint and the key, and keep all other defaults.
TOOLS is the directory with the programs.
"""

from __future__ import annotations

import filecmp
import itertools
import os
import select
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Any

from tests.system.s3 import data_tools

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]


def run(program: str, *words: str) -> str:
    command = [f"{sys.argv[2]}/{program}", *words]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def copy_both_ways(name: str, url: str, *copy: str) -> None:
    """Uploads a file that is large enough for several parts, copies it, and fetches the copy."""
    Path(name).write_bytes(os.urandom(9 << 20))
    for source, target in itertools.pairwise((name, f"{url}/a", f"{url}/b", f"{name}.back")):
        run(name, *copy, source, target)
    assert filecmp.cmp(name, f"{name}.back", shallow=False)


def aws(prefix: str) -> None:
    copy_both_ways("aws", f"s3://{prefix}", "s3", "cp", "--quiet")


def rclone(prefix: str) -> None:
    remote = f":s3,provider=Other,env_auth,endpoint='{ENDPOINT}':"
    copy_both_ways("rclone", remote + prefix, "--config=", "copyto")


@cache
def _boto3_client() -> Any:
    import boto3

    return boto3.client("s3")


def boto3(prefix: str) -> None:
    (bucket, key), data = prefix.split("/", 1), os.urandom(100_000)
    _boto3_client().put_object(Bucket=bucket, Key=key, Body=data)
    assert _boto3_client().get_object(Bucket=bucket, Key=key)["Body"].read() == data


def duckdb(prefix: str) -> None:
    place = f"ENDPOINT '{ENDPOINT.removeprefix('http://')}', USE_SSL false, URL_STYLE 'path'"
    statements = f"""SET autoinstall_known_extensions = false; LOAD httpfs;
        CREATE SECRET (TYPE s3, {place}, KEY_ID getenv('AWS_ACCESS_KEY_ID'),
          SECRET getenv('AWS_SECRET_ACCESS_KEY'));
        COPY (SELECT range AS n, n % 3 AS part FROM range(100000)) TO 's3://{prefix}'
          (FORMAT parquet, PARTITION_BY part);
        SELECT count(DISTINCT n) FROM 's3://{prefix}/*/*.parquet';"""
    # Only DuckDB's makers can sign an extension, and this one is conda-forge's build.
    assert run("duckdb", "-unsigned", "-csv", "-c", statements).split()[-1] == "100000"


def delta(prefix: str) -> None:
    import polars

    data_tools.delta(prefix)
    assert len(polars.read_delta(f"s3://{prefix}/delta")) == 10


CLIENTS = {
    **{client.__name__: client for client in (aws, rclone, boto3, duckdb, delta)},
    "s3fs": data_tools.files,
    "polars": data_tools.frames,
    "pyiceberg": data_tools.iceberg,
}

if __name__ == "__main__":
    for number in itertools.count():
        if select.select([sys.stdin], [], [], 0)[0]:
            break
        CLIENTS[sys.argv[1]](f"lake/{sys.argv[1]}/{number}")
        sys.stdout.write(f"round {number}\n")
        sys.stdout.flush()
