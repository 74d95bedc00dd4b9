"""Adapter. Clients of the S3 gateway, and further gateways for a local cluster.

The benchmark uses this module too, so it must work without pytest.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process

MIB = 1 << 20


def s3_client(env: Mapping[str, str], attempts: int = 1, **options: Any) -> Any:
    """Returns a client of boto3 for the variables of a cluster or of one of its users."""
    return boto3.session.Session().client(
        "s3",
        endpoint_url=env["AWS_ENDPOINT_URL"],
        aws_access_key_id=env["AWS_ACCESS_KEY_ID"],
        aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"],
        region_name=env.get("AWS_REGION", "us-east-2"),
        verify=env.get("AWS_CA_BUNDLE"),
        config=Config(retries={"total_max_attempts": attempts}, **options),
    )


@contextmanager
def refused(code: str, text: str = "") -> Iterator[None]:
    try:
        yield
    except ClientError as raised:
        error = raised.response["Error"]
    else:
        raise AssertionError(f"The request was not refused with {code}")
    assert (error["Code"], text in error["Message"]) == (code, True), error


def keys_of(s3: Any, bucket: str, **options: Any) -> list[str]:
    """Returns the keys and then the common prefixes of each page."""
    return [
        row.get("Key") or row["Prefix"]
        for page in s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, **options)
        for row in (*page.get("Contents", ()), *page.get("CommonPrefixes", ()))
    ]


def content_of(s3: Any, bucket: str, key: str, **options: Any) -> bytes:
    return s3.get_object(Bucket=bucket, Key=key, **options)["Body"].read()


@contextmanager
def further_gateway(conf_dir: Path, log: Path, *settings: str) -> Iterator[tuple[Process, str]]:
    """Runs `hdfsd s3` with settings of the form KEY=VALUE. Yields it and its URL."""
    port, pages = free_ports(2)
    own = f"hdfsd.s3.address={HOST}:{port}", f"hdfsd.s3.http-address={HOST}:{pages}"
    words = ("--config", conf_dir, "s3", *(f"-D{one}" for one in (*own, *settings)))
    with Process(words, log, fork=True) as process:
        process.wait_for_port(port)
        yield process, f"http://{HOST}:{port}"
