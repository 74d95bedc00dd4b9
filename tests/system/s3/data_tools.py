"""Adapter. Uses S3 with data tools that have only the variables of a local cluster.

Each function is a program: `python data_tools.py FUNCTION BUCKET`.
"""

from __future__ import annotations

import os
import sys


def files(bucket: str) -> None:
    import s3fs

    fs, data = s3fs.S3FileSystem(), os.urandom(12 << 20)
    with fs.open(f"{bucket}/s3fs/a/large", "wb", block_size=5 << 20) as file:
        file.write(data)
    fs.pipe({f"{bucket}/s3fs/a/{number}": b"x" for number in range(9)})
    fs.copy(f"{bucket}/s3fs/a", f"{bucket}/s3fs/b", recursive=True)
    assert fs.cat(f"{bucket}/s3fs/b/large") == data
    assert len(fs.find(f"{bucket}/s3fs")) == 20
    fs.rm(f"{bucket}/s3fs", recursive=True)
    assert not fs.exists(f"{bucket}/s3fs")


def frames(bucket: str) -> None:
    import polars

    from hdfsd.fsspec import HdfsdFileSystem

    frame = polars.DataFrame({"n": range(100_000)})
    with HdfsdFileSystem() as fs:
        with fs.open(f"/{bucket}/frames/by-hdfs.parquet", "wb") as file:
            frame.write_parquet(file)
    frame.lazy().sink_parquet(f"s3://{bucket}/frames/by-s3.parquet")
    assert polars.read_parquet(f"s3://{bucket}/frames/*.parquet").equals(polars.concat([frame] * 2))


def iceberg(bucket: str) -> None:
    import pyarrow
    from pyiceberg.catalog.sql import SqlCatalog

    # pyiceberg reads neither of these variables, and would turn to AWS.
    place = {"s3.endpoint": os.environ["AWS_ENDPOINT_URL"], "s3.region": os.environ["AWS_REGION"]}
    catalog = SqlCatalog("own", uri="sqlite:///:memory:", warehouse=f"s3://{bucket}/ice", **place)
    catalog.create_namespace("db")
    rows = pyarrow.table({"n": [1, 2, 3]})
    table = catalog.create_table("db.t", rows.schema)
    table.append(rows)
    table.append(rows)
    assert table.scan().to_arrow()["n"].to_pylist() == [1, 2, 3] * 2


def delta(bucket: str) -> None:
    """Appends ten rows to a table, each in a commit of its own."""
    import pyarrow
    from deltalake import CommitProperties, write_deltalake

    patient = CommitProperties(max_commit_retries=100)
    for number in range(10):
        rows = pyarrow.table({"writer": [os.getpid()], "n": [number]})
        write_deltalake(f"s3://{bucket}/delta", rows, mode="append", commit_properties=patient)


def delta_rows(bucket: str) -> None:
    import polars

    sys.stdout.write(f"{len(polars.read_delta(f's3://{bucket}/delta').unique())}\n")


if __name__ == "__main__":
    globals()[sys.argv[1]](sys.argv[2])
