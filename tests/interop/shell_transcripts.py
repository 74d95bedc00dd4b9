"""Adapter. Transcripts of shell commands (data/fsshell): how they are written, read and compared.

A line "$ [USER:] TOOL ARGUMENTS" is a command; the lines up to "= CODE" are its output ("!" marks
standard error). "$ local" lists the local files, which the scripts share: run all of them, in their
order. Lines with "#" are comments.
"""

from __future__ import annotations

import difflib
import hashlib
import re
import shlex
import zlib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from tests.interop.format_samples import LINES, write_samples
from tests.interop.java_shell import SUPERUSER, Answer

SCRIPTS = sorted((Path(__file__).parent / "data/fsshell").glob("*.txt"))
KEYS = {"dfs.namenode.fs-limits.max-component-length": "200"}
"""Settings that the transcripts need in addition to the defaults."""

NORMAL_FORMS = (
    (re.compile(r"hdfs://(mycluster|hdfsd)\b"), "hdfs://ns"),
    # A time of the run; times in the year 2020 are set by the commands.
    (re.compile(r"20(?!20)\d\d-\d\d-\d\d \d\d:\d\d(:\d\d([.,]\d+)?)?"), "DATE"),
    (re.compile(r"\bDFSClient_NONMAPREDUCE_-?\d+_\d+"), "CLIENT"),
    # Hadoop appends a Java stack trace to the error's message; ours has none.
    (re.compile(r"\n\\tat .*(?:\n(?=[],]|$))?"), ""),
    (re.compile(r"(?s)(?m:^)Usage: hadoop fs \[generic options\]\n.*"), "Usage: ..."),
    (re.compile(r"\. Consider using -skipTrash option"), ""),
    (re.compile(r"(?<= )/\S+/local\d*/"), "LOCAL/"),
    (re.compile(r"127\.0\.0\.1:\d+"), "HOST:PORT"),
    (re.compile(r"\.\.+ done"), "... done"),
    (re.compile(r"\b17\d{11}\b|\b18\d{11}\b"), "MILLIS"),
    (re.compile(r"Trash/\d{12}(-\d+)?\b"), "Trash/TIME"),
    (re.compile(r"(?<=[a-z])1[78]\d{11}\b"), "MILLIS"),
)
ERROR_FORMS = (
    # After wrong use, Hadoop's shell prints the usage of all commands, ours only that of one.
    (re.compile(r"(?ms)^Usage: hadoop fs .*"), "Usage: ..."),
    # Each log configuration prints the name of the logging class in its own way.
    (re.compile(r"(INFO|WARN) \S*TrashPolicyDefault"), r"\1 TrashPolicyDefault"),
    (re.compile(r"(?m)^.*TrashPolicyDefault#.*\n"), ""),
    # Hadoop also logs the errors that it prints.
    (
        re.compile(r"(?ms)^DATE WARN \S+: (Can't create|Failed to).*?(\.\.\. \d+ more|hdfs:///)\n"),
        "",
    ),
    # Only hdfsd names the cure of an error.
    (re.compile(r"(?m)^hdfsd: (your home directory|write |use hdfs://).*\n"), ""),
    # Hadoop only names the file.
    (re.compile(r"(?m)^(appendToFile: LOCAL/\w+): No such file or directory$"), r"\1"),
)
LEFT_OUT = (" -df ",)
"""Commands that print free space: their format is compared, their numbers are not."""
LINES_MAX = 200
"""Longer outputs are recorded as a digest."""


class Shell(Protocol):
    def run(self, *words: str, user: str = SUPERUSER) -> Answer: ...


@dataclass(frozen=True, slots=True)
class Command:
    """One command of a transcript."""

    line: str
    user: str
    words: tuple[str, ...]

    @classmethod
    def parse(cls, line: str) -> Command:
        user, colon, rest = line.partition(": ")
        if not colon or not user.isalpha():
            user, rest = SUPERUSER, line
        return cls(line, user, tuple(shlex.split(rest)))


def commands_of(script: Path) -> list[Command]:
    lines = script.read_text().splitlines()
    return [Command.parse(line[2:]) for line in lines if line.startswith("$ ")]


def local_files(directory: Path) -> Path:
    """Creates the local files that the commands read."""
    (directory / "dir/deep").mkdir(parents=True)
    (directory / "a.txt").write_text("hello\n")
    (directory / "b.bin").write_bytes(bytes(range(256)) * 20)
    (directory / "long.txt").write_text("".join(f"line {i}\n" for i in range(400)))
    (directory / "empty").write_bytes(b"")
    (directory / "dir/inner").write_text("inner\n")
    (directory / "dir/deep/most").write_text("inmost\n")
    (directory / "acl.spec").write_text("user::rwx\n")
    (directory / "large").write_bytes(LINES * 130)
    write_samples(directory / "formats")
    return directory


def transcript_of(script: Path, shell: Shell, local: Path) -> list[str]:
    """Runs the commands of a script; their output in the format of the files."""
    found: list[str] = []
    for command in commands_of(script):
        if command.words == ("local",):
            answer = Answer(0, _listing(local), "")
        else:
            answer = shell.run(*command.words, user=command.user)
        found += transcript(command.line, answer)
    return found


def _listing(directory: Path) -> str:
    files = sorted(path for path in directory.rglob("*") if path.is_file())
    return "".join(
        f"{zlib.crc32(path.read_bytes()):08x} {path.relative_to(directory)}\n" for path in files
    )


def transcript(line: str, answer: Answer) -> list[str]:
    """One command and its output in the format of the files."""
    out, err = answer.out, answer.err
    for pattern, form in NORMAL_FORMS:
        out, err = pattern.sub(form, out), pattern.sub(form, err)
    for pattern, form in ERROR_FORMS:
        err = pattern.sub(form, err)
    if any(word in f"{line} " for word in LEFT_OUT):
        out = re.sub(r" +[\d.]+( [KMGT])?(?=\s|%)", " N", out)
        out = re.sub(r"(?m)^(Filesystem) +(Size) +(Used) +(Available) +", r"\1 \2 \3 \4 ", out)
    if out.count("\n") > LINES_MAX:
        out = f"{out.count(chr(10))} lines, SHA-1 {hashlib.sha1(out.encode()).hexdigest()}"
    if " -t " in line:
        # Threads fail in any order.
        err = "".join(sorted(err.splitlines(keepends=True)))
    # An exit code has only one byte: the shell of a user shows -1 as 255.
    return [
        f"$ {line}",
        *(f" {text}" for text in out.splitlines()),
        *(f"!{text}" for text in err.splitlines()),
        f"= {answer.code % 256}",
    ]


def _comments_of(script: Path) -> dict[int, list[str]]:
    """Comment lines ("# ...") before the n-th command."""
    found: dict[int, list[str]] = {}
    number = 0
    for line in script.read_text().splitlines():
        if line.startswith("$ "):
            number += 1
        elif line.startswith("#"):
            found.setdefault(number, []).append(line)
    return found


def record(script: Path, lines: Sequence[str]) -> None:
    """Writes the transcript, with its previous comments."""
    comments = _comments_of(script)
    text: list[str] = []
    number = 0
    for line in lines:
        if line.startswith("$ "):
            text += comments.get(number, [])
            number += 1
        text.append(line)
    script.write_text("\n".join(text) + "\n")


def expected(script: Path) -> list[str]:
    return [line for line in script.read_text().splitlines() if not line.startswith("#")]


def assert_equal(expected: Sequence[str], found: Sequence[str]) -> None:
    """Shows all differences, each with its command."""
    text = "\n".join(difflib.unified_diff(expected, found, "Hadoop", "found", lineterm="", n=4))
    assert not text, text
