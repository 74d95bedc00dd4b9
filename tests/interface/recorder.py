"""Adapter. What users' programs rely on, asked from outside: a running cluster and its commands.

`recorded.json` holds the answers of the last release. The next release replaces them:

    python -m tests.interface.recorder > tests/interface/recorded.json
"""

from __future__ import annotations

import json
import pkgutil
import re
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from tests.support.real.commands import run_hdfsd

Interface = Mapping[str, set[str]]

COMMANDS = (
    *("namenode", "journalnode", "datanode", "zkfc", "haadmin", "dfsadmin", "dfs", "getconf"),
    *("lsSnapshottableDir", "lsSnapshot", "snapshotDiff", "journal", "oev", "cluster"),
    *("version", "secondarynamenode", "httpfs", "fs", "fsck", "groups", "storagepolicies"),
    *("debug", "jmxget", "daemonlog", "cacheadmin", "doctor", "oiv", "classpath", "envvars"),
    *("completion", "kms", "init", "prepare", "fetchdt", "kerbname", "key", "ec", "crypto"),
    *("diskbalancer", "balancer", "mover", "sps", "migrate", "credential"),
    *("backup", "distcp", "mirror", "mount", "usage", "ok-to-stop", "tickler", "await-mounts"),
    *("snapshots", "s3"),
)
SNAPSHOT_VERBS = ("keep", "end", "run", "list", "versions", "restore")
USAGES = (
    *((command, "--help") for command in COMMANDS),
    *(("cluster", verb, "--help") for verb in ("up", "status", "down")),
    *(("snapshots", verb, "--help") for verb in SNAPSHOT_VERBS),
)
CALLS = (
    "version",
    "no-such-command",
    "dfs -mkdir /interface",
    "dfs -mkdir /interface",
    "dfs -test -d /interface",
    "dfs -test -e /missing",
    "dfs -ls /missing",
    "dfs -no-such-option",
    "dfs -ls -no-such-option /",
    "dfs -rm /interface",
    "dfs -rmdir /interface",
    "dfs -cat",
    "dfsadmin -allowSnapshot /missing",
    "dfsadmin -no-such-option",
    "getconf -namenodes",
    "getconf -confKey dfs.replication",
    "getconf -confKey no.such.key",
    "haadmin -getServiceState nn1",
    "haadmin -getServiceState missing",
    "haadmin -checkHealth nn1",
    "haadmin -getAllServiceState",
    "haadmin -transitionToActive nn1",
    "journal verify",
    "journal recover --dry-run",
    "journal no-such-verb",
    "lsSnapshottableDir",
    "lsSnapshot /missing",
    "snapshotDiff /missing a b",
    "oev -i /missing -o /dev/null",
    "zkfc -no-such-option",
    "namenode -no-such-option",
    "journalnode -no-such-option",
    "datanode -no-such-option",
    "secondarynamenode -no-such-option",
    "httpfs -no-such-option",
    "fs -ls /",
    "fsck /",
    "fsck /missing",
    "dfsadmin -safemode get",
    "dfsadmin -refreshNodes",
    "groups",
    "storagepolicies -listPolicies",
    "storagepolicies -getStoragePolicy -path /missing",
    "cacheadmin -listPools",
    "cacheadmin -removePool missing",
    "debug recoverLease -path /missing",
    "daemonlog -no-such-option",
    "doctor --no-such-option",
    "oiv -p XML -i /missing",
    "envvars",
    "completion bash",
    "ec -listPolicies",
    "ec -getPolicy -path /missing",
    "crypto -listZones",
    "key list",
    "balancer -no-such-option",
    "mover -no-such-option",
    "diskbalancer -report",
    "journal members",
    "journal resume",
    "usage /missing",
    "ok-to-stop",
    "backup verify /missing",
    "distcp /missing /copy",
    "mirror status /missing",
    "dfs -mkdir -p /kept/ended /kept/data/deleted",
    "snapshots keep /missing --daily 1",
    "snapshots keep /kept/ended --daily 1",
    "snapshots end /kept/ended",
    "snapshots end /kept/ended",
    "snapshots keep /kept/data --hourly 2",
    "snapshots run",
    "snapshots list",
    "dfs -rmdir /kept/data/deleted",
    "snapshots versions /kept/data/deleted",
    "snapshots restore /kept/data/deleted",
    "snapshots restore /kept/data/missing",
    "snapshots no-such-verb",
)
"""Run in this order; the exit code of each is recorded."""
DAEMON_PAGES = ("/", "/jmx", "/metrics", "/prom", "/conf", "/stacks", "/logLevel", "/lastErrors")
PAGES = {
    "namenode": (
        *DAEMON_PAGES,
        *("/isActive", "/topology", "/startupProgress", "/fsck?ugi=root&path=/"),
        "/webhdfs/v1/?op=LISTSTATUS&user.name=root",
    ),
    "journalnode": DAEMON_PAGES,
    "datanode": DAEMON_PAGES,
    "zkfc": DAEMON_PAGES,
}
JSON_COMMANDS = (
    "haadmin -explain --json",
    "journal verify --json",
    "journal members --json",
    "usage --json",
    "snapshots list --json",
    "snapshots versions /kept/data/deleted --json",
    "journal recover --dry-run --json",
    "dfsadmin -report --json",
    "dfsadmin -safemode get --json",
    "dfsadmin -upgrade query --json",
    "dfsadmin -rollingUpgrade query --json",
)
PYTHON_NAMES = (
    "hdfsd.__version__",
    "hdfsd.cli.main:main",
    "hdfsd.fsspec.HdfsdFileSystem",
    "hdfsd.fsspec.arrow.arrow_filesystem",
    "hdfsd.fsspec.register_hdfs",
    "hdfsd.testing.Cluster",
)
NOT_FOUND = 404
_ADDRESS = re.compile(r"127\.0\.0\.1:\d+")
_PORT_OR_UUID = re.compile(r"(\d{4,5}|\w{8}(-\w{4}){3}-\w{12})$")
_OPTION = re.compile(r"(?<![\w-])--?[A-Za-z][\w-]*")


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    done = run_hdfsd(*arguments)
    out, err = done.stdout.decode(), done.stderr.decode()
    return subprocess.CompletedProcess(done.args, done.returncode, out, err)


def interface_of(cluster: Path) -> Interface:
    """Everything, with a cluster that `hdfsd cluster up --dir` started."""
    conf = ("--config", str(cluster / "conf"))
    return {
        "commands": set(COMMANDS) & set(run("--help").stdout.split()),
        "options": set(options()),
        "exit codes": {f"{call}: {run(*conf, *call.split()).returncode}" for call in CALLS},
        "pages": set(pages(cluster)),
        "JSON keys": set(json_keys(cluster, conf)),
        "configuration keys": set(configuration_keys()),
        "Python names": set(python_names()),
    }


def options() -> Iterator[str]:
    """`dfs -ls -R`: a command, perhaps what it does, an option of it."""
    for arguments in USAGES:
        done = run(*arguments)
        command = " ".join(arguments[:-1])
        for line in (done.stdout + done.stderr).splitlines():
            found = [option for option in _OPTION.findall(line) if option != "--help"]
            does = line.strip().startswith("[-") and command in ("dfs", "haadmin", "dfsadmin")
            if does:
                yield f"{command} {found[0]}"
            yield from (f"{command} {o}" for o in found if not does)
            yield from (f"{command} {found[0]} {o}" for o in found[1:] if does)


def pages(cluster: Path) -> Iterator[str]:
    """Routes with their status, beans with their attributes, metrics with their labels."""
    rows = json.loads(run("cluster", "status", "--json", "--dir", str(cluster)).stdout)
    for row in rows:
        for path in PAGES.get(row["role"], ()):
            url = f"http://{row['http']}{path}"
            try:
                with urllib.request.urlopen(url, timeout=60) as answer:
                    text = answer.read().decode()
            except urllib.error.HTTPError as error:
                if error.code == NOT_FOUND:
                    continue
                text = error.reason  # A standby's answer is an error of another kind.
            role, route = row["role"], path.partition("?")[0]
            yield f"{role} {route}"
            if route == "/jmx":
                for bean in json.loads(text)["beans"]:
                    name = _PORT_OR_UUID.sub("*", bean["name"])
                    # Which stalls the loop had depends on how busy the machine is.
                    keys = bean if name.endswith("name=EventLoop") else paths_in(bean)
                    yield from (f"{role} {name} {key}" for key in keys)
            elif route == "/metrics":
                for name, labels in re.findall(r"^([a-z]\w+)(\{.*\})? ", text, re.MULTILINE):
                    yield " ".join((role, name, *re.findall(r"(\w+)=", labels)))
            elif route.startswith("/webhdfs") and text.startswith("{"):
                yield from (f"{role} {route} {key}" for key in paths_in(json.loads(text)))


def json_keys(cluster: Path, conf: tuple[str, ...]) -> Iterator[str]:
    status = run("cluster", "status", "--json", "--dir", str(cluster))
    yield from (f"cluster status {key}" for key in paths_in(json.loads(status.stdout)))
    for command in JSON_COMMANDS:
        shown = json.loads(run(*conf, *command.split()).stdout)
        yield from (f"{command} {key}" for key in paths_in(shown))


def paths_in(value: Any, parent: str = "") -> Iterator[str]:
    """`Journals[].LagMs`: every key, with the keys above it."""
    if isinstance(value, list):
        for one in value:
            yield from paths_in(one, f"{parent}[]")
    elif isinstance(value, dict):
        for key, below in value.items():
            path = f"{parent}.{_ADDRESS.sub('HOST:PORT', key)}".lstrip(".")
            yield path
            yield from paths_in(below, path)


def configuration_keys() -> Iterator[str]:
    """The keys that are obeyed, under present and former names."""
    from hdfsd.base.config.keys import DEPRECATED, KEYS, Effect

    yield from DEPRECATED
    yield from (name for name, key in KEYS.items() if key.effect is Effect.OBEYED)


def python_names() -> Iterator[str]:
    """Yields those of the documented names that can be imported."""
    for name in PYTHON_NAMES:
        with suppress(ImportError, AttributeError):
            pkgutil.resolve_name(name)
            yield name


def main() -> None:
    with tempfile.TemporaryDirectory() as directory:
        cluster = Path(directory, "cluster")
        started = run("cluster", "up", "--dir", str(cluster))
        if started.returncode:
            sys.exit(started.stderr)
        try:
            found = interface_of(cluster)
        finally:
            run("cluster", "down", "--dir", str(cluster))
    json.dump({part: sorted(names) for part, names in found.items()}, sys.stdout, indent=1)
    sys.stdout.write("\n")


if __name__ == "__main__":
    main()
