"""The command line of `hdfsd fetchdt`. tests/system/security has its work with a cluster."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.tokens import DelegationTokenIdentifier, Token
from hdfsd.cli.admin.fetchdt import main
from hdfsd.protocol.security.tokens.encoding import HDFS_KIND, write_identifier
from hdfsd.protocol.security.tokens.token_files import token_file

Capture = pytest.CaptureFixture[str]
IDENTIFIER = write_identifier(DelegationTokenIdentifier("alice", "ya\nrn", "", 1, 2, 3, 4))
FOREIGN = Token(b"?", b"?", "YARN_AM_RM_TOKEN", "rm")


@pytest.fixture(autouse=True)
def _directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ([], "Must specify exactly one token file"),
        (["a", "b"], "Must specify exactly one token file"),
        (["--unknown"], "Must specify exactly one token file"),
        (["a", "--renewer"], "Must specify exactly one token file"),
        (["--renew", "-print", "a"], "Only specify cancel, renew or print."),
    ],
)
def test_misuse_gets_the_usage(words: list[str], error: str, capsys: Capture) -> None:
    assert main(words) == 1
    assert capsys.readouterr().err.startswith(f"ERROR: {error}\nfetchdt retrieves delegation")


def test_the_help_has_hadoops_exit_code(capsys: Capture) -> None:
    assert main(["-h"]) == 1
    assert "--renewer <name>" in capsys.readouterr().out


def test_each_token_is_printed_on_one_line(capsys: Capture) -> None:
    own = Token(IDENTIFIER, b"password", HDFS_KIND, "ha-hdfs:ns")
    Path("t").write_bytes(token_file({"a": own, "b": FOREIGN}))
    assert main(["--print", "t"]) == 0
    first, *rest = capsys.readouterr().out.split("\n")
    assert first.startswith("Token (HDFS_DELEGATION_TOKEN token 3 for alice with renewer ya")
    assert rest == ["Token (YARN_AM_RM_TOKEN) for rm", ""]


def test_foreign_tokens_are_skipped_with_a_note(capsys: Capture) -> None:
    Path("t").write_bytes(token_file({"b": FOREIGN}))
    assert main(["--cancel", "t"]) == 0
    assert "skipped a token of kind YARN_AM_RM_TOKEN for rm" in capsys.readouterr().err


def test_a_file_system_without_tokens_leaves_no_file(capsys: Capture) -> None:
    assert main(["--renewer=yarn", "t"]) == 1
    assert capsys.readouterr().err.startswith("ERROR: Failed to fetch token from file://")
    assert main(["--print", "t"]) == 1
    assert capsys.readouterr().err == "fetchdt: Exception reading t: No such file or directory.\n"
