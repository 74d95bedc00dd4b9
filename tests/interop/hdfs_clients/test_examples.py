"""The JUnit extension and the projects of examples/, each run by its own build tool."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree

import pytest

from hdfsd import __version__
from tests.support.real.mini_cluster import PATIENT

pytestmark = [pytest.mark.interop, pytest.mark.timeout(900)]

ROOT = Path(__file__).resolve().parents[3]
REACTOR = """<project><modelVersion>4.0.0</modelVersion>
<groupId>x</groupId><artifactId>both</artifactId><version>1</version><packaging>pom</packaging>
<modules><module>junit</module><module>examples/junit</module></modules></project>"""
"""This project builds the example with the extension, without installing that into ~/.m2."""
HADOOP_2 = [
    "-DargLine=--add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED",
    "-DexcludedGroups=aes",
]
"""Hadoop 2 needs a private class of the JDK to find its realm, and one of Java 8 for AES."""


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    for name in ("junit", "examples"):
        shutil.copytree(ROOT / name, tmp_path / name, ignore=shutil.ignore_patterns("target"))
    (tmp_path / "pom.xml").write_text(REACTOR)
    return tmp_path


@pytest.fixture
def maven(need_program: Callable[[str, str], str], kerberos: None) -> list[str]:
    need_program("javac", "default-jdk-headless")
    return [need_program("mvn", "maven"), "--batch-mode", "--no-transfer-progress"]


def run(directory: Path, *command: str) -> str:
    env = {k: v for k, v in os.environ.items() if not re.match("PYTEST|HADOOP|HDFSD$", k)}
    env["PATH"] = f"{Path(sys.executable).parent}:{env['PATH']}"
    # Short-lived JVMs need half the processor time with these options.
    env["JDK_JAVA_OPTIONS"] = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
    for key, value in PATIENT.items():
        env[f"HDFS_SITE_XML_{re.sub('[.-]', '_', key).upper()}"] = str(value)
    done = subprocess.run(
        command, cwd=directory, env=env, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout[-8000:] + done.stderr[-2000:]
    return done.stdout


def passed_in_each_module(output: str) -> list[int]:
    totals = re.findall(r"Tests run: (\d+), Failures: 0, Errors: 0, Skipped: 0$", output, re.M)
    return [*map(int, totals)]


@pytest.mark.soak
def test_the_pytest_example(checkout: Path) -> None:
    assert "1 passed" in run(checkout / "examples/pytest", sys.executable, "-m", "pytest")


@pytest.mark.soak
def test_the_go_example(checkout: Path, need_program: Callable[[str, str], str]) -> None:
    output = run(
        checkout / "examples/go", need_program("go", "golang-go"), "test", "-v", "-vet=off"
    )
    assert "--- PASS: TestReportsSurviveAFailover" in output


def test_the_extension_and_the_junit_example(checkout: Path, maven: list[str]) -> None:
    assert passed_in_each_module(run(checkout, *maven, "test", "-DexcludedGroups=soak")) == [6, 1]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("version", "options", "tests"), [("2.10.2", HADOOP_2, 11), ("3.5.0", [], 12)]
)
def test_the_same_classes_work_with_another_client(
    checkout: Path, maven: list[str], version: str, options: list[str], tests: int
) -> None:
    run(checkout, *maven, "compile")
    output = run(
        checkout, *maven, "test", "-Dmaven.main.skip", f"-Dhadoop.version={version}", *options
    )
    assert passed_in_each_module(output) == [tests, 1]
    (report,) = checkout.glob("examples/junit/target/surefire-reports/*.xml")
    jars = re.findall(r"/hadoop-(?:common|hdfs-client)-([\d.]+)\.jar", report.read_text())
    assert set(jars) == {version}


def test_the_extension_has_our_version_and_passes_on_only_gson() -> None:
    pom = ElementTree.parse(ROOT / "junit/pom.xml")
    assert pom.findtext("{*}version") == __version__
    passed_on = [
        dependency.findtext("{*}artifactId")
        for dependency in pom.iterfind(".//{*}dependency")
        if dependency.findtext("{*}scope") != "provided"
    ]
    assert passed_on == ["gson"]
