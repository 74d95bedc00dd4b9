"""`hdfsd daemonlog`: its arguments are those of Hadoop's command, and it prints the same lines."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import ConnectFailed
from hdfsd.cli.admin import daemonlog
from hdfsd.cli.admin.daemonlog import Request, main, output

PAGE = """<html><h1>Log level</h1>
<!-- OUTPUT -->Submitted Class Name: <b>a&lt;b</b><br>
<!-- OUTPUT -->Effective Level: <b>INFO</b><br />
</html>"""


def test_requests() -> None:
    read = Request.parse(["-getlevel", "nn1:9870", "hdfsd.rpc"])
    assert read.url("alice") == "http://nn1:9870/logLevel?log=hdfsd.rpc&user.name=alice"
    change = Request.parse(["-protocol", "https", "-setlevel", "nn1:9871", "a b", "DEBUG"])
    assert change.url("x") == "https://nn1:9871/logLevel?log=a+b&level=DEBUG&user.name=x"


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "Must specify either -getlevel or -setlevel"),
        (["-x"], "Unexpected argument -x"),
        (["-getlevel", "nn1:9870"], "-getlevel needs two parameters"),
        (["-getlevel", "a", "b", "-getlevel", "a", "b"], "Redundant -getlevel command"),
        (["-getlevel", "a", "b", "-protocol", "ftp"], "Invalid protocol: ftp"),
    ],
)
def test_wrong_arguments(
    words: list[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(words) == 255
    assert message in capsys.readouterr().err


def test_the_answer(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    async def read(conf: object, url: str) -> str:
        if "unreachable" in url:
            raise ConnectFailed("no answer")
        return PAGE

    monkeypatch.setattr(daemonlog, "_read", read)
    assert main(["-getlevel", "nn1:9870", "a<b"]) == 0
    first, *lines = capsys.readouterr().out.splitlines()
    assert first.startswith("Connecting to http://nn1:9870/logLevel?log=a%3Cb&user.name=")
    assert lines == list(output(PAGE)) == ["Submitted Class Name: a<b", "Effective Level: INFO"]
    assert main(["-getlevel", "unreachable:1", "a"]) == 255
