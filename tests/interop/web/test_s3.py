"""The S3 gateway in front of Hadoop's NameNode and DataNode."""

from __future__ import annotations

import getpass
import os
from contextlib import closing
from io import BytesIO

import pytest

from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, Hadoop
from tests.support.real.deployments import run_as
from tests.support.real.s3 import MIB, content_of, further_gateway, keys_of, refused, s3_client

pytestmark = [pytest.mark.interop, pytest.mark.timeout(300)]

RULES = {"hadoop.proxyuser.s3.hosts": "*", "hadoop.proxyuser.s3.users": "*", "dfs.ls.limit": "2"}


def test_conditions_parts_listings_and_deletions(hadoop: Hadoop) -> None:
    def run(line: str) -> str:
        code, output, errors = run_as(getpass.getuser(), cluster.conf, *line.split())
        assert code == 0, errors
        return output

    with (
        running_server(hadoop, HADOOP, RULES) as cluster,
        further_gateway(cluster.conf, hadoop.root / "s3.log") as (_, url),
    ):
        env = dict(line.split("=") for line in run("s3 keys create ann").split())
        run("dfs -chmod 777 /")
        with closing(s3_client(env | {"AWS_ENDPOINT_URL": url})) as s3:
            s3.create_bucket(Bucket="lake")
            named = {"Bucket": "lake", "Key": "a/b"}
            first = s3.put_object(**named, Body=b"1", IfNoneMatch="*")["ETag"]
            s3.put_object(**named, Body=b"2", IfMatch=first)
            with refused("PreconditionFailed"):
                s3.put_object(**named, Body=b"3", IfMatch=first)
            with refused("InvalidRequest"):
                s3.put_object(Bucket="lake", Key="a/b/c/d")
            assert run("dfs -cat /lake/a/b") == "2"

            s3.upload_fileobj(BytesIO(data := os.urandom(9 * MIB)), "lake", "a-large")
            assert content_of(s3, "lake", "a-large") == data
            assert run("fsck /lake/a-large -files -blocks").count(" len=") == 2

            for key in ("aé", "a0", "é/"):
                s3.put_object(Bucket="lake", Key=key)
            keys = keys_of(s3, "lake", MaxKeys=2)
            assert keys == ["a-large", "a/b", "a0", "aé", "é/"]
            s3.delete_objects(Bucket="lake", Delete={"Objects": [{"Key": key} for key in keys]})
            assert run("dfs -ls /lake") == ""
            s3.delete_bucket(Bucket="lake")
