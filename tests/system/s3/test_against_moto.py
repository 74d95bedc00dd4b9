"""Random programs give the same answers at the gateway and at moto's S3.

The programs avoid the differences that docs/operators/s3.md lists: no object's key is a directory
of another one.
"""

from __future__ import annotations

import random
import sys
from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest
from botocore.exceptions import ClientError

from tests.support.real.mini_cluster import StartCluster
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process
from tests.support.real.s3 import s3_client

pytestmark = pytest.mark.system

DIRECTORIES = ("", "a/", "a/a/", "a-/", "é/", "a/a b/")
NAMES = ("a-b", "a.", "a0", "aé", "b+", "&<", "~")
COMPARED = (
    *(
        "ETag",
        "ContentLength",
        "ContentRange",
        "Metadata",
        "ContentType",
        "IsTruncated",
        "KeyCount",
    ),
    *("CommonPrefixes", "Contents", "Key", "Size", "Prefix", "CopyObjectResult", "Deleted", "Body"),
)


@pytest.fixture(scope="module")
def both(
    start_cluster: StartCluster, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[tuple[Any, Any]]:
    options = ("--journalnodes=1", "--datanodes=1", "--s3", "-Ddfs.ls.limit=3")
    env, (port,) = start_cluster(*options).api.env, free_ports(1)
    command = [sys.executable, "-m", "moto.server", "-H", HOST, "-p", str(port)]
    with Process(command, tmp_path_factory.mktemp("moto") / "log") as server:
        server.wait_for_port(port)
        with closing(s3_client(env)) as ours:
            with closing(s3_client(env | {"AWS_ENDPOINT_URL": f"http://{HOST}:{port}"})) as theirs:
                yield ours, theirs


def draw(dice: random.Random, bucket: str) -> tuple[str, dict[str, Any]]:
    def key() -> str:
        return dice.choice(DIRECTORIES) + dice.choice(NAMES)

    def some(**choices: Any) -> dict[str, Any]:
        return {name: value for name, value in choices.items() if dice.random() < 0.4}

    about = {"ContentType": dice.choice(("a/b", "c/d")), "Metadata": some(x="1", y="two words")}
    listed = some(Prefix=key()[: dice.randrange(4)], Delimiter=dice.choice("///-"))
    ranges = ("bytes=1-2", "bytes=-3", "bytes=2-", "bytes=0-99", "bytes=99-")
    body = dice.randbytes(dice.randrange(1, 9))
    return dice.choice(
        [
            *[("put_object", {"Key": key(), "Body": body, **about, **some(IfNoneMatch="*")})] * 4,
            ("put_object", {"Key": dice.choice(DIRECTORIES[1:]), **about}),
            ("get_object", {"Key": key(), **some(Range=dice.choice(ranges))}),
            ("get_object", {"Key": key(), "IfMatch": '"0"'}),
            ("head_object", {"Key": dice.choice((key(), *DIRECTORIES[1:3]))}),
            ("copy_object", {"Key": key() + "2", "CopySource": {"Bucket": bucket, "Key": key()}}),
            ("delete_object", {"Key": dice.choice((key(), key(), *DIRECTORIES[1:4]))}),
            ("delete_objects", {"Delete": {"Objects": [{"Key": one} for one in {key(), key()}]}}),
            *[("list_objects_v2", listed), ("list_objects", listed)],
            ("list_objects_v2", {"StartAfter": key(), "MaxKeys": dice.randrange(1, 6)}),
        ]
    )


def essence(value: Any) -> Any:
    if isinstance(value, dict):
        return {
            k: v if k == "Metadata" else essence(v) for k, v in value.items() if k in COMPARED and v
        }
    if isinstance(value, list):
        return [*map(essence, value)]
    return value.read() if hasattr(value, "read") else value


def answer(s3: Any, method: str, bucket: str, arguments: dict[str, Any]) -> Any:
    try:
        found = essence(getattr(s3, method)(Bucket=bucket, **arguments))
    except ClientError as error:
        return error.response["Error"]["Code"]
    if method == "list_objects":
        found.pop("Prefix", None)  # boto3 does not decode this echo, and moto does not encode it.
    if method in ("put_object", "copy_object"):
        return found.get("ETag") or found["CopyObjectResult"]
    return found


@pytest.mark.parametrize("seed", range(3))
def test_a_random_program_gets_the_same_answers(both: tuple[Any, Any], seed: int) -> None:
    dice, bucket = random.Random(seed), f"seed-{seed}"
    for s3 in both:
        s3.create_bucket(
            Bucket=bucket, CreateBucketConfiguration={"LocationConstraint": "us-east-2"}
        )
    for step in range(150):
        method, arguments = draw(dice, bucket)
        ours, theirs = (answer(s3, method, bucket, arguments) for s3 in both)
        assert ours == theirs, (step, method, arguments)
    everything = answer(both[1], "list_objects", bucket, {})["Contents"]
    for delimiter in ("", "/", "a"):
        whole = answer(
            both[1], "list_objects", bucket, {"Delimiter": delimiter} if delimiter else {}
        )
        for method in ("list_objects", "list_objects_v2"):
            pages = (
                both[0]
                .get_paginator(method)
                .paginate(Bucket=bucket, Delimiter=delimiter, MaxKeys=2)
            )
            assert essence(pages.build_full_result()).items() <= whole.items()
    with pytest.raises(ClientError, match="BucketNotEmpty"):
        both[0].delete_bucket(Bucket=bucket)
    both[0].delete_objects(
        Bucket=bucket, Delete={"Objects": [{"Key": one["Key"]} for one in everything]}
    )
    both[0].delete_bucket(Bucket=bucket)
    assert answer(both[0], "list_objects", bucket, {}) == "NoSuchBucket"
