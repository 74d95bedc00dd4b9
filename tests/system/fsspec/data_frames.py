"""A program that uses `hdfsd://` from pandas, pyarrow, Polars and DuckDB.

It runs in a process of its own, because these libraries are slow to import and start threads. The
argument is the URL of an empty directory. Each library also reads what another one has written.
"""

from __future__ import annotations

import sys

import duckdb
import fsspec
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.csv
import pyarrow.dataset as ds
import pyarrow.parquet as pq

COLUMNS = {"n": list(range(30_000)), "part": [f"p{n % 3}" for n in range(30_000)]}
URL = sys.argv[1]
FS, PATH = fsspec.url_to_fs(URL)


def check(table: object) -> None:
    found = pa.table(table).to_pydict()
    assert sorted(zip(found["n"], found["part"])) == list(zip(*COLUMNS.values()))


def use_pandas() -> None:
    frame = pd.DataFrame(COLUMNS)
    for name in ("pandas.csv", "pandas.csv.gz"):
        frame.to_csv(f"{URL}/{name}", index=False)
        check(pd.read_csv(f"{URL}/{name}"))
    frame.to_parquet(f"{URL}/pandas.parquet", storage_options={"replication": 1})
    assert FS.info(f"{PATH}/pandas.parquet")["replication"] == 1
    check(pd.read_parquet(f"{URL}/pandas.parquet"))
    frame.to_parquet(f"{URL}/pandas", partition_cols=["part"])
    check(pd.read_parquet(f"{URL}/pandas"))


def use_pyarrow() -> None:
    check(pq.read_table(f"fsspec+{URL}/pandas.parquet"))
    with FS.open(f"{PATH}/pandas.csv") as file:
        check(pyarrow.csv.read_csv(file))
    for kind in ("parquet", "parquet", "csv"):
        ds.write_dataset(
            pa.table(COLUMNS),
            f"{PATH}/arrow-{kind}",
            filesystem=FS,
            format=kind,
            partitioning=["part"],
            partitioning_flavor="hive",
            existing_data_behavior="delete_matching",
        )
        found = ds.dataset(f"{PATH}/arrow-{kind}", filesystem=FS, format=kind, partitioning="hive")
        check(found.to_table())


def use_polars() -> None:
    frame = pl.DataFrame(COLUMNS)
    for name, write, read in (
        ("polars.parquet", frame.write_parquet, pl.read_parquet),
        ("polars.csv", frame.write_csv, pl.read_csv),
    ):
        with fsspec.open(f"{URL}/{name}", "wb") as file:
            write(file)
        with fsspec.open(f"{URL}/{name}") as file:
            check(read(file))
    check(pl.read_parquet(f"{URL}/pandas.parquet", use_pyarrow=True))
    parts = ds.dataset(f"{PATH}/pandas", filesystem=FS, partitioning="hive")
    check(pl.scan_pyarrow_dataset(parts).collect())


def use_duckdb() -> None:
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as database:
        database.register_filesystem(FS)
        database.execute(f"CREATE TABLE t AS FROM '{URL}/polars.parquet'")
        # The second COPY replaces a file, which DuckDB does with a rename.
        for name in ("duckdb.parquet", "duckdb.parquet", "duckdb.csv"):
            database.execute(f"COPY t TO '{URL}/{name}'")
            check(database.sql(f"FROM '{URL}/{name}'"))
        for _ in range(2):
            database.execute(
                f"COPY t TO '{URL}/duckdb' (FORMAT parquet, PARTITION_BY (part), OVERWRITE)"
            )
        for name in ("duckdb", "arrow-parquet"):
            check(database.sql(f"FROM read_parquet('{URL}/{name}/*/*', hive_partitioning = true)"))


for use in (use_pandas, use_pyarrow, use_polars, use_duckdb):
    use()
    print(use.__name__)  # noqa: T201
