"""Adapter. Runs each line of its input as a statement of Spark SQL, and prints the rows.

It runs in Spark's own Python environment.
"""

import sys

from jobs import SETTINGS, report
from pyspark.sql import SparkSession


def main():
    without_delta = {key: value for key, value in SETTINGS.items() if "delta" not in key + value}
    with SparkSession.builder.config(map=without_delta).getOrCreate() as spark:
        for statement in sys.stdin:
            report("rows", spark.sql(statement).collect())


if __name__ == "__main__":
    main()
