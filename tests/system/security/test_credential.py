"""`hdfsd credential`. tests/interop/security/test_directory.py lets Hadoop read its stores."""

from __future__ import annotations

import os
import stat
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from hdfsd.io.security.credentials import PASSWORD_VARIABLE, PROVIDERS_KEY, secret
from tests.support.real.commands import run_hdfsd

pytestmark = pytest.mark.system


@pytest.fixture
def store(tmp_path: Path) -> Path:
    return tmp_path / "new/store.jceks"


def credential(store: Path, line: str, typed: str = "", **variables: str) -> tuple[int, str]:
    words = ("credential", f"-D{PROVIDERS_KEY}=localjceks://file{store}", *line.split())
    done = run_hdfsd(*words, stdin=typed.encode(), env={**os.environ, **variables})
    return done.returncode, (done.stdout + done.stderr).decode()


def test_daemons_read_what_it_stores(store: Path) -> None:
    code, output = credential(store, "create a.digestPw", " two words \n")
    assert (code, "WARNING" in output, stat.S_IMODE(store.stat().st_mode)) == (0, True, 0o600)
    places = {PROVIDERS_KEY: f"jceks://file{store}"}
    assert secret("a.digestPw", "", places, {}) == " two words "
    store.chmod(0o640)
    assert credential(store, "delete a.digestPw", "n\n")[0] == 1
    assert credential(store, "delete a.digestPw", "y\n")[0] == 0
    assert secret("a.digestPw", "absent", places, {}) == "absent"
    assert (stat.S_IMODE(store.stat().st_mode), os.listdir(store.parent)) == (0o640, [store.name])


def test_a_byte_order_mark_is_no_part_of_the_password(store: Path) -> None:
    assert credential(store, "create a", "\ufeffsesame\r\n")[0] == 0
    assert secret("a", "", {PROVIDERS_KEY: f"jceks://file{store}"}, {}) == "sesame"
    assert [credential(store, f"check a -value {word}")[0] for word in ("sesame", "x")] == [0, 1]


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "latin-1"])
def test_a_password_in_another_encoding_is_refused(store: Path, encoding: str) -> None:
    words = ("credential", "create", "a", "-provider", f"localjceks://file{store}")
    done = run_hdfsd(*words, stdin="sésame\n".encode(encoding))
    assert (done.returncode, b"as UTF-8" in done.stderr, store.exists()) == (1, True, False)


def test_a_mistake_changes_nothing(store: Path) -> None:
    credential(store, "create a -value first")
    content = store.read_bytes()
    for line, message in {
        "create A -value hidden": "already exists",
        "create b": "the password is empty",
        "create b hidden": "write create <alias>",
        "create b -value": "-value needs a value",
        "create b -value hidden -strict": "has no password of its own",
        "delete b -f": "does not exist",
        "list -provider jceks://hdfs@nn/store": "write localjceks://file/PATH",
    }.items():
        code, output = credential(store, line)
        assert (code, message in output, "hidden" in output) == (1, True, False), output
    code, output = credential(store, "create b -value x", **{PASSWORD_VARIABLE: "another"})
    assert (code, "the password is wrong" in output) == (1, True)
    assert store.read_bytes() == content


def test_simultaneous_changes_are_all_kept(store: Path) -> None:
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda alias: credential(store, f"create {alias} -value x"), "abcd"))
    assert credential(store, "list")[1].split("\n")[1:-1] == [*"abcd"]
