"""A program that uses hdfsd's file system from each library that the manual names.

It runs in a process of its own, because these libraries are slow to import and start threads. The
arguments are the URL of an empty directory, and the names of libraries. Each library works with
eight threads on a table that has many row groups or chunks, blocks and files.
"""

from __future__ import annotations

import os
import sys

import fsspec
import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.csv
import pyarrow.dataset as ds
import pyarrow.parquet as pq

import hdfsd.fsspec

THREADS, FILES, GROUP_ROWS = 8, 8, 8192
ROWS = 3 * FILES * GROUP_ROWS
RANDOM = np.random.default_rng(1).integers(1 << 62, size=(3, ROWS))
"""The values of three columns. They can't be compressed, so each file has several blocks."""
PARTS = [f"p{n % FILES}" for n in range(ROWS)]
TABLE = pa.table({"n": np.arange(ROWS), **dict(zip("abc", RANDOM)), "part": PARTS})
TEXT_TABLE = TABLE[:20_000]
"""The rows for CSV files, which cost more time per row."""
SOME = ["n", "b", "part"]
"""The columns of a query that reads several separate ranges of each row group."""
URL, *LIBRARIES = sys.argv[1:]
FS, PATH = fsspec.url_to_fs(URL)


def check(table: object, expected: pa.Table = TABLE) -> None:
    found = pa.table(table).select(expected.column_names).cast(expected.schema)
    assert found.sort_by("n").equals(expected), "the table has other rows"


def write_parts(table: pa.Table, name: str, kind: str) -> None:
    ds.write_dataset(
        table,
        f"{PATH}/{name}",
        filesystem=FS,
        format=kind,
        partitioning=["part"],
        partitioning_flavor="hive",
        existing_data_behavior="delete_matching",
        min_rows_per_group=GROUP_ROWS,
        max_rows_per_group=GROUP_ROWS,
    )


def dataset(name: str, kind: str = "parquet", filesystem: object = FS) -> ds.Dataset:
    return ds.dataset(f"{PATH}/{name}", filesystem=filesystem, format=kind, partitioning="hive")


def assert_many_blocks_and_files(name: str) -> None:
    files = FS.find(f"{PATH}/{name}", detail=True).values()
    assert sum(file["size"] > 2 * file["block_size"] for file in files) >= FILES, files


def write_shared_tables() -> None:
    """Writes the table as the file `whole.parquet`, and as the directory `parts`."""
    if not FS.exists(f"{PATH}/parts"):
        pq.write_table(TABLE, f"{PATH}/whole.parquet", filesystem=FS, row_group_size=GROUP_ROWS)
        write_parts(TABLE, "parts", "parquet")
        assert_many_blocks_and_files("parts")
        assert all(file.num_row_groups == 3 for file in dataset("parts").get_fragments())


def use_pandas() -> None:
    write_shared_tables()
    check(pd.read_parquet(f"{URL}/whole.parquet", columns=SOME), TABLE.select(SOME))
    check(pd.read_parquet(f"{URL}/parts"))
    for name in ("pandas.csv", "pandas.csv.gz"):
        TEXT_TABLE.to_pandas().to_csv(f"{URL}/{name}", index=False)
        check(pd.read_csv(f"{URL}/{name}"), TEXT_TABLE)
    frame, url = TABLE.to_pandas(), f"{URL}/pandas.parquet"
    frame.to_parquet(url, row_group_size=GROUP_ROWS, storage_options={"replication": 2})
    assert FS.info(url)["replication"] == 2
    check(pd.read_parquet(url))
    frame.to_parquet(f"{URL}/pandas", partition_cols=["part"], row_group_size=GROUP_ROWS)
    check(pd.read_parquet(f"{URL}/pandas"))


def use_pyarrow() -> None:
    from hdfsd.fsspec.arrow import arrow_filesystem

    write_shared_tables()
    url = f"fsspec+{URL}/whole.parquet"
    check(pq.read_table(url))
    check(pq.read_table(url, columns=SOME, pre_buffer=False), TABLE.select(SOME))
    # The second data set replaces the first.
    for _ in range(2):
        write_parts(TEXT_TABLE, "arrow", "csv")
    for filesystem in (FS, arrow_filesystem(FS)):
        check(dataset("parts", "parquet", filesystem).to_table())
        check(dataset("arrow", "csv", filesystem).to_table(), TEXT_TABLE)
    with FS.open(f"{PATH}/arrow.csv", "wb") as file:
        pyarrow.csv.write_csv(TEXT_TABLE, file)
    with FS.open(f"{PATH}/arrow.csv") as file:
        check(pyarrow.csv.read_csv(file), TEXT_TABLE)


def use_polars() -> None:
    os.environ["POLARS_MAX_THREADS"] = str(THREADS)
    import polars as pl

    assert pl.thread_pool_size() == THREADS
    write_shared_tables()
    check(pl.read_parquet(f"{URL}/whole.parquet", use_pyarrow=True))
    check(pl.scan_pyarrow_dataset(dataset("parts")).select(SOME).collect(), TABLE.select(SOME))
    with fsspec.open(f"{URL}/polars.parquet", "wb") as file:
        pl.DataFrame(TABLE).write_parquet(file, row_group_size=GROUP_ROWS)
    with fsspec.open(f"{URL}/polars.parquet") as file:
        check(pl.read_parquet(file))
    with fsspec.open(f"{URL}/polars.csv", "wb") as file:
        pl.DataFrame(TEXT_TABLE).write_csv(file)
    with fsspec.open(f"{URL}/polars.csv") as file:
        check(pl.read_csv(file), TEXT_TABLE)


def use_duckdb() -> None:
    import duckdb

    write_shared_tables()
    config = {"autoinstall_known_extensions": False, "threads": THREADS}
    with duckdb.connect(config=config) as database:
        database.execute("SET enable_progress_bar = false")
        database.register_filesystem(FS)
        for name in ("whole.parquet", "parts/*/*.parquet"):
            query = f"SELECT {', '.join(SOME)} FROM '{URL}/{name}'"
            check(database.sql(query).to_arrow_table(), TABLE.select(SOME))
        database.execute(f"CREATE TABLE t AS FROM '{URL}/whole.parquet'")
        text, parquet = f"(FROM t WHERE n < {len(TEXT_TABLE)})", f"ROW_GROUP_SIZE {GROUP_ROWS}"
        # The second round replaces files, which DuckDB does with renames and deletions.
        for rows in (text, "t"):
            database.execute(f"COPY {rows} TO '{URL}/duckdb.parquet' ({parquet})")
            options = f"FORMAT parquet, {parquet}, PARTITION_BY (part), OVERWRITE"
            database.execute(f"COPY {rows} TO '{URL}/duckdb' ({options})")
        for name in ("duckdb.parquet", "duckdb/*/*.parquet"):
            check(database.sql(f"FROM '{URL}/{name}'"))
        database.execute(f"COPY {text} TO '{URL}/duckdb.csv'")
        check(database.sql(f"FROM '{URL}/duckdb.csv'"), TEXT_TABLE)


def use_pyiceberg() -> None:
    os.environ["PYICEBERG_MAX_WORKERS"] = str(THREADS)
    from pyiceberg.catalog import load_catalog
    from pyiceberg.io.fsspec import SCHEME_TO_FS

    hdfsd.fsspec.register_hdfs()
    SCHEME_TO_FS["hdfs"] = lambda properties: fsspec.filesystem("hdfs")
    properties = {
        "uri": "sqlite:///:memory:",
        "py-io-impl": "pyiceberg.io.fsspec.FsspecFileIO",
        "warehouse": fsspec.filesystem("hdfs").unstrip_protocol(f"{PATH}/iceberg"),
    }
    with load_catalog("lake", **properties) as catalog:
        catalog.create_namespace("shop")
        groups = {"write.parquet.row-group-limit": GROUP_ROWS}
        table = catalog.create_table("shop.sales", TABLE.schema, properties=groups)
        table.update_spec().add_identity("part").commit()
        table.append(TABLE)
        assert_many_blocks_and_files("iceberg")
        check(table.scan().to_arrow())
        check(table.scan(selected_fields=tuple(SOME)).to_arrow(), TABLE.select(SOME))


SHARDS = {"chunks": (1, GROUP_ROWS), "shards": (len(RANDOM), ROWS // FILES)}
"""The layout of arrays. A shard is a file, and Zarr reads single chunks as ranges of it."""
ZARR_THREADS = {"async.concurrency": THREADS, "threading.max_workers": THREADS}


def use_zarr() -> None:
    import zarr

    zarr.config.set(ZARR_THREADS)
    zarr.create_array(f"{URL}/zarr", data=RANDOM, **SHARDS)
    assert_many_blocks_and_files("zarr")
    array = zarr.open_array(f"{URL}/zarr", mode="r")
    assert np.array_equal(array[:], RANDOM)
    assert np.array_equal(array[1], RANDOM[1])


def use_xarray() -> None:
    import xarray
    import zarr

    zarr.config.set(ZARR_THREADS)
    grid = xarray.Dataset({"value": (("column", "n"), RANDOM)})
    grid.to_zarr(f"{URL}/xarray", encoding={"value": SHARDS}, consolidated=False)
    assert_many_blocks_and_files("xarray")
    with xarray.open_zarr(f"{URL}/xarray", consolidated=False) as found:
        assert found.isel(column=1).equals(grid.isel(column=1))
        assert found.equals(grid)


pa.set_cpu_count(THREADS)
pa.set_io_thread_count(THREADS)
for library in LIBRARIES:
    globals()[f"use_{library}"]()
    print(library)  # noqa: T201
