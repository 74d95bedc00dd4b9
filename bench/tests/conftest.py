"""Adapter. Offers the benchmarks' tests the fixtures that they share with the product's tests."""

from tests.conftest import (  # noqa: F401 - pytest finds fixtures by their names in this module
    cluster,
    code_of_the_checkout,
    hadoop_lib,
    kerberos,
    need_program,
    start_cluster,
)
