"""Adapter. Carries out the Dockerfile in debootstrap roots, and runs the result like a container.

Debian's minimal system stands in for each base image, with this machine's Rust toolchain for the
image `rust`. A container has its own file system, host name, processes and network. Needs root.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatch
from pathlib import Path

from tests.support.real.commands import output_of
from tests.support.real.listeners import family_of
from tests.support.real.processes import Process
from tests.system.machines import Machines

ROOT = Path(__file__).resolve().parents[3]
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
BUILD = """
mount --rbind /dev "$0/dev" && mount -t proc proc "$0/proc" && mount -t tmpfs tmpfs "$0/run"
cp "$1" "$0/run/ca.crt" && mkdir "$0/run/rust" && mount --bind -o ro "$2" "$0/run/rust"
root=$0; shift 2; exec chroot "$root" "$@"
"""
"""Runs a step of the build. This machine's certificates let it reach the same package mirrors."""
START = """
cd "$0" && mount -t overlay overlay -o "lowerdir=$1,upperdir=upper,workdir=work" root
mount --rbind /dev root/dev && mount -t proc proc root/proc && mount --bind data root/data
cp hosts root/etc/hosts && echo 'hosts: files' > root/etc/nsswitch.conf && hostname "$2"
shift 2; exec "$@"
"""


@dataclass
class Stage:
    """The file system and the settings that the instructions after one FROM produce."""

    root: Path
    user: str = "0:0"
    directory: str = "/"
    environment: dict[str, str] = field(default_factory=lambda: {"PATH": PATH})
    commands: dict[str, list[str]] = field(default_factory=dict)
    """The words of ENTRYPOINT, CMD and HEALTHCHECK."""
    ports: list[int] = field(default_factory=list)


def instructions() -> Iterator[tuple[str, str]]:
    text = re.sub(r"^#.*\n", "", (ROOT / "Dockerfile").read_text(), flags=re.MULTILINE)
    for line in filter(None, text.replace("\\\n", "").splitlines()):
        name, _, rest = line.partition(" ")
        yield name, rest


def build(directory: Path) -> Stage:
    """Builds the image in a directory, unless that already has it, and returns the last stage."""
    is_built = (directory / "complete").exists()
    stages: dict[str, Stage] = {}
    for name, rest in instructions():
        words = rest.split()
        if name == "FROM":
            label = words[2] if words[1:] else "final"
            stage = stages[label] = Stage(directory / label)
            if not is_built:
                _run("cp", "-aT", base_system(directory, words[0]), stage.root)
            if words[0].startswith("rust:"):
                stage.environment["PATH"] = f"/run/rust/bin:{PATH}"
                if not is_built:
                    run_step(stage, "apt-get install -y --no-install-recommends gcc libc6-dev")
        elif name in ("RUN", "COPY"):
            if not is_built:
                run_step(stage, rest) if name == "RUN" else _copy(stage, words, stages)
        else:
            _set(stage, name, rest)
    (directory / "complete").touch()
    return stage


def _set(stage: Stage, name: str, rest: str) -> None:
    if name == "WORKDIR":
        stage.directory = rest
        Path(f"{stage.root}{rest}").mkdir(exist_ok=True)
    elif name == "ENV":
        stage.environment |= dict(word.split("=", 1) for word in shlex.split(rest))
    elif name == "USER":
        stage.user = rest
    elif name == "EXPOSE":
        stage.ports += map(int, rest.split())
    elif name in ("ENTRYPOINT", "CMD", "HEALTHCHECK"):
        stage.commands[name] = json.loads(rest[rest.index("[") :])
    else:
        assert (name, rest) == ("VOLUME", "/data"), "this test lacks the instruction"


def base_system(directory: Path, image: str) -> Path:
    assert "bookworm" in image
    base = directory / "base"
    if not base.exists():
        _run("unshare", "--mount", "debootstrap", "--variant=minbase", "bookworm", base)
    return base


def run_step(stage: Stage, script: str) -> None:
    trust = dict.fromkeys(("SSL_CERT_FILE", "PIP_CERT", "CARGO_HTTP_CAINFO"), "/run/ca.crt")
    variables = {**stage.environment, **trust, "HOME": "/root", "DEBIAN_FRONTEND": "noninteractive"}
    rust = _run("rustc", "--print", "sysroot").strip()
    _run(
        *("unshare", "--mount", "bash", "-ec", BUILD, stage.root, CERTIFICATES, rust),
        *(*_env(stage.directory, variables), "/bin/sh", "-c", script),
    )


def _copy(stage: Stage, words: list[str], stages: Mapping[str, Stage]) -> None:
    *sources, name = words
    target = stage.root / os.path.join(stage.directory, name).lstrip("/")
    if sources[0].startswith("--from="):
        _run("cp", "-aT", f"{stages[sources[0].partition('=')[2]].root}{sources[1]}", target)
    elif sources == ["."]:
        shutil.copytree(ROOT, target, ignore=ignored_files, symlinks=True, dirs_exist_ok=True)
    else:
        _run("cp", *(ROOT / source for source in sources), target)


def ignored_files(directory: str, names: list[str]) -> list[str]:
    patterns = re.findall(r"^[^#\n].*", (ROOT / ".dockerignore").read_text(), re.MULTILINE)
    return [
        name
        for name in names
        if f"!{name}" not in patterns
        for pattern in patterns
        if fnmatch(str(Path(directory, name).relative_to(ROOT)), pattern.replace("**/", "*"))
    ]


def _env(directory: str, variables: Mapping[str, str]) -> list[str]:
    return ["/usr/bin/env", "-i", "-C", directory, *map("=".join, variables.items())]


def _run(*command: str | Path) -> str:
    return output_of(subprocess.run(command, capture_output=True, check=False))


def hosts_file(addresses: Mapping[str, str]) -> str:
    return "".join(f"{ip} {name}\n" for name, ip in {"localhost": "127.0.0.1", **addresses}.items())


def with_hosts(path: Path, addresses: Mapping[str, str], command: Sequence[str]) -> list[str]:
    """Returns a command line that has these names in its own /etc/hosts."""
    path.write_text(hosts_file(addresses))
    script = 'mount --bind "$0" /etc/hosts && exec "$@"'
    return ["unshare", "--mount", "bash", "-c", script, str(path), *command]


class Container:
    """A container on one of the machines. Its volume /data is kept from one start to the next."""

    process: Process

    def __init__(
        self, image: Stage, machines: Machines, name: str, environment: Mapping[str, str]
    ) -> None:
        self._image, self._machines, self._name = image, machines, name
        self._environment = {**image.environment, "HOSTNAME": name, **environment}
        self._directory = machines.root / name
        self.data = self._directory / "data"
        if not self.data.exists():
            for part in ("upper", "work", "root"):
                (self._directory / part).mkdir(parents=True)
            _run("cp", "-aT", image.root / "data", self.data)
        (self._directory / "hosts").write_text(hosts_file(machines.hosts))

    def start(self, *command: str) -> None:
        """Runs the entry point with a command, or with the image's own."""
        words = [*self._image.commands["ENTRYPOINT"], *(command or self._image.commands["CMD"])]
        self.process = self._machines.spawn(
            self._name,
            self._name,
            [
                *("unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child"),
                *("bash", "-ec", START, str(self._directory), str(self._image.root), self._name),
                *("chroot", "root", *self._as_user(words)),
            ],
        )

    def _as_user(self, words: Sequence[str]) -> list[str]:
        user, group = self._image.user.split(":")
        # A change of the user would clear the signal that ends the container with the test.
        ids = (f"--reuid={user}", f"--regid={group}", "--clear-groups", "--pdeathsig=keep")
        return ["setpriv", *ids, *_env(self._image.directory, self._environment), *words]

    def run(self, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        """Runs a command in the container, like `docker exec`."""
        enter = ["nsenter", f"--target={self._init}", "--mount", "--uts", "--net", "--pid"]
        command = [*enter, "--root", "--wd", *self._as_user(words)]
        return subprocess.run(command, input=stdin, capture_output=True, check=False, timeout=180)

    @property
    def _init(self) -> int:
        return family_of(self.process.pid)[1]

    def wait_until_healthy(self, *check: str) -> None:
        """Waits until a health check, or the image's own, succeeds."""
        words = check or self._image.commands["HEALTHCHECK"]
        self.process.wait_for("a command", lambda: family_of(self.process.pid)[2:])
        self.process.wait_for("health", lambda: self.run(*words).returncode == 0)

    def stop(self) -> int:
        """Ends the container like `docker stop`, and returns its exit code."""
        os.kill(self._init, signal.SIGTERM)
        return self.process.wait()
