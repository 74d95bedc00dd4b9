"""Adapter. `jobs.py KIND [URL]` runs rounds of a job until its input ends, then prints the result.

It runs in Spark's own Python environment. Tasks are not repeated, so any error ends the program.
"""

import itertools
import json
import os
import select
import sys

from pyspark.sql import SparkSession
from pyspark.sql import functions as sql

ROWS = 20_000
"""The rows of one round."""


def report(word, value):
    sys.stdout.write(f"{word} {json.dumps(value)}\n")
    sys.stdout.flush()


def input_has_ended(wait_s=0):
    return bool(select.select([sys.stdin], [], [], wait_s)[0])


def rounds():
    for number in itertools.takewhile(lambda _: not input_has_ended(), itertools.count()):
        yield number
        report("round", number)


def with_text(table):
    return table.withColumn("text", sql.sha2(sql.col("id").cast("string"), 512))


def rows_of(spark, number):
    return with_text(spark.range(number * ROWS, (number + 1) * ROWS, numPartitions=2))


def summary(table):
    """Reads every row, and describes the ids and how many rows have the right text."""
    right = with_text(table.withColumnRenamed("text", "stored")).selectExpr(
        "count(*) AS rows",
        "count(DISTINCT id) AS ids",
        "min(id) AS first",
        "max(id) AS last",
        "count_if(stored = text) AS intact",
    )
    return right.first().asDict()


def parquet(spark, path):
    for number in rounds():
        rows_of(spark, number).write.mode("append").parquet(path)
    report("table", summary(spark.read.parquet(path)))


def delta(spark, path):
    """Each round commits twice: it appends rows of which some lack their text, and updates them."""
    for number in rounds():
        rows = rows_of(spark, number).selectExpr("id", "if(id % 10 = 0, '', text) AS text")
        rows.write.format("delta").mode("append").save(path)
        spark.sql(f"UPDATE delta.`{path}` SET text = sha2(string(id), 512) WHERE text = ''")
    report("table", summary(spark.read.format("delta").load(path)))
    report("oldest", summary(spark.read.format("delta").option("versionAsOf", 0).load(path)))
    report("versions", spark.sql(f"DESCRIBE HISTORY delta.`{path}`").count())


def stream(spark, path):
    """The source repeats the ids of earlier batches, which only the query's state can drop."""
    numbers = spark.readStream.format("rate-micro-batch").option("rowsPerBatch", ROWS).load()
    ids = numbers.selectExpr("explode(array(value, value DIV 2)) AS id").dropDuplicates()
    writer = with_text(ids).writeStream.option("checkpointLocation", f"{path}/checkpoint")
    query = writer.format("parquet").start(f"{path}/table")
    reported = set()
    while not input_has_ended(wait_s=0.2):
        query.awaitTermination(0.01)  # It raises the error of a failed query.
        for batch in sorted({progress.batchId for progress in query.recentProgress} - reported):
            reported.add(batch)
            report("round", batch)
    query.stop()
    report("table", summary(spark.read.parquet(f"{path}/table")))


SETTINGS = {
    "spark.master": "local[2]",
    "spark.driver.host": "127.0.0.1",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.sql.shuffle.partitions": "2",
    "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension",
    "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
    "spark.databricks.delta.snapshotPartitions": "2",
    "spark.databricks.delta.properties.defaults.checkpointInterval": "3",
    # With small row groups a task writes all the time, not only when it closes its file.
    "spark.hadoop.parquet.block.size": "65536",
    "spark.hadoop.fs.s3a.endpoint": os.environ.get("AWS_ENDPOINT_URL", ""),
}


def main():
    kind, url, *_ = *sys.argv[1:], f"hdfs://hdfsd/{sys.argv[1]}"
    spark = SparkSession.builder.config(map=SETTINGS).getOrCreate()
    {"parquet": parquet, "delta": delta, "stream": stream}[kind](spark, url)
    spark.stop()


if __name__ == "__main__":
    main()
