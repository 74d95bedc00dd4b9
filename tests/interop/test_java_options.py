"""A real JVM confirms the values with which the unit tests check Java's options."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from tests.interop.hadoop import compiled_programs
from tests.support.java_options import FILES, OF_THE_JVM, TRUSTED_WITHOUT_STORE

pytestmark = pytest.mark.interop


def printed(lib: Path, directory: Path, variables: dict[str, str], *words: str) -> str:
    options = ["-XX:TieredStopAtLevel=1", *variables.get("HADOOP_OPTS", "").split()]
    classes = compiled_programs(lib, (Path(__file__).parent / "data/ShowOptions.java",))
    command = ["java", *options, "-cp", str(classes), "ShowOptions", *words]
    environment = {"PATH": os.environ["PATH"], **variables}
    return subprocess.check_output(command, env=environment, cwd=directory, text=True)


@pytest.mark.parametrize(("variables", "expected"), OF_THE_JVM)
def test_the_properties_of_variables_and_files(
    hadoop_lib: Path, tmp_path: Path, variables: dict[str, str], expected: dict[str, str]
) -> None:
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    lines = printed(hadoop_lib, tmp_path, variables).splitlines()
    assert dict(line.split("=", 1) for line in lines) == expected


def test_the_authorities_without_a_trust_store(hadoop_lib: Path, tmp_path: Path) -> None:
    for options, count in TRUSTED_WITHOUT_STORE.items():
        found = int(printed(hadoop_lib, tmp_path, {"JAVA_TOOL_OPTIONS": options}, "trust"))
        # Some builds of Java have a `cacerts` without a password, which opens with any.
        assert bool(found) == bool(count) or (found and "Password=other" in options), options
