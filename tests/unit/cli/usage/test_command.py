"""`hdfsd usage --image`, as a process."""

from __future__ import annotations

import hashlib
import json
import os
import pty
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from hdfsd.namenode.image import sections
from tests.support.real.commands import HDFSD, run_hdfsd
from tests.support.usage_images import NOW_MS, Planted


@pytest.fixture
def image(tmp_path: Path) -> Path:
    planted = Planted()
    planted.write("/d/old", 1 << 20, days=400)
    (tmp_path / "earlier").write_bytes(planted.image(txid=5))
    planted.write("/d/e/new", 2000)
    (path := tmp_path / "image").write_bytes(planted.image())
    os.utime(path, ns=(0, NOW_MS * 10**6))
    return path


def refusal(*words: object) -> str:
    done = run_hdfsd("usage", *map(str, words))
    assert (done.returncode, done.stdout) == (1, b"")
    assert b"Traceback" not in done.stderr
    return done.stderr.decode()


def test_options(image: Path) -> None:
    words = ("--json", "--image", image, "--since", image.with_name("earlier"), "--small", "2 KB")
    done = run_hdfsd("usage", "hdfs://any/d/e/..", *map(str, words), "--top=1")
    assert (done.returncode, done.stderr) == (0, b"")
    found = json.loads(done.stdout)
    assert (found["image"]["saved_ms"], found["image"]["access_times"]) == (NOW_MS, "not_seen")
    assert (found["total"]["path"], found["total"]["small_files"]) == ("/d", 1)
    assert found["total"]["disk_bytes_by_age"] == [6000, 0, 0, 0, 0, 3 << 20]
    assert found["growth"]["total"]["bytes"] == 2000


@pytest.mark.parametrize(
    ("words", "cause"),
    [
        ("/d/old", "/d/old is a file"),
        ("//d", "a single /"),
        ("--since", "--since needs a value"),
        ("d", "must begin with /"),
        ("/a /b", "second path"),
        ("--top 0", "from 1 to"),
        ("--small 1.5x", "write a size"),
        ("--since 7d", "-fetchImage"),
        ("--since 1w", "whole days"),
        pytest.param(f"--since {'9' * 400}d", "whole days", id="400 digits"),
        ("--since 1.5d", "whole days"),
        ("--since 2026-03-01", "-fetchImage"),
        ("--since missing", "missing: No such file"),
    ],
)
def test_wrong_use(image: Path, words: str, cause: str) -> None:
    assert cause in refusal("--image", image, *words.split())


def test_a_name_directory_and_an_age(image: Path) -> None:
    (current := image.parent / "name/current").mkdir(parents=True)
    assert "has no file fsimage_" in refusal("--image", current.parent)
    older = image.with_name("earlier").rename(current / f"fsimage_{5:019}")
    os.utime(older, ns=(0, (NOW_MS - 8 * 86_400_000) * 10**6))
    image.rename(current / f"fsimage_{900:019}")
    (current / f"fsimage.ckpt_{901:019}").write_text("unfinished")
    for directory in current, current.parent:
        done = run_hdfsd("usage", "--json", "--image", str(directory), "--since", "7d")
        assert json.loads(done.stdout)["growth"]["total"]["bytes"] == 2000
    assert "-fetchImage" in refusal("--image", current, "--since", "9d")


def test_an_image_as_the_path(image: Path) -> None:
    assert "put --image before it" in refusal(image)
    assert "put --since before it" in refusal("--image", image, image)


def test_swapped_images(image: Path) -> None:
    assert "needs the older image" in refusal(
        "--image", image.with_name("earlier"), "--since", image
    )


def test_damaged_and_newer_images(image: Path) -> None:
    whole = image.read_bytes()
    image.write_bytes(whole[:-20])
    assert "cut short" in refusal("--image", image)
    image.write_bytes(b"".join(sections.write([], layout_version=-99)))
    assert "layout version -99" in refusal("--image", image)
    image.write_bytes(whole)
    side, digest = image.with_suffix(".md5"), hashlib.md5(whole).hexdigest()
    for text in (f"{'0' * 32} *image\n", "A" * 32):
        side.write_text(text)
        assert "MD5 digest differs" in refusal("--image", image)
    side.write_text("garbage")
    assert "contains no MD5 digest" in refusal("--image", image)
    side.write_text(f"{digest.upper()}  other\r\n", "utf-16")
    assert run_hdfsd("usage", "--image", str(image)).returncode == 0


def test_an_image_from_a_pipe(image: Path) -> None:
    command = [*HDFSD, "usage", "--image", "/dev/stdin"]
    done = subprocess.run(command, input=image.read_bytes(), capture_output=True, check=True)
    assert b"saved at an unknown time" in done.stdout
    assert b"/ has 2 files" in done.stdout


def test_a_terminal_shows_the_progress(image: Path) -> None:
    ours, theirs = pty.openpty()
    command, shown = [*HDFSD, "usage", "--image", image], b""
    with open(ours, "rb", buffering=0) as terminal:
        environment = os.environ | {"TERM": "xterm"}
        with subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=theirs, env=environment
        ) as run:
            os.close(theirs)
            with suppress(OSError):
                while piece := terminal.read(4096):
                    shown += piece
            assert b"/ has 2 files" in run.communicate()[0]
    assert b"Reading the image" in shown
