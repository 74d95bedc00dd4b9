"""The command line of `hdfsd balancer`."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.tools.balancing.commands.balancer import main, parse
from hdfsd.tools.balancing.usage_plan import Goal


def test_options_in_any_case_and_hosts_from_a_file(tmp_path: Path) -> None:
    (hosts := tmp_path / "hosts").write_text("DN1 # full\r\ndn2:9866\r\n", "utf-16")
    words = f"-THRESHOLD 2.5 -policy BlockPool -include -f {hosts} -source a,b -idleiterations -1"
    request = parse([*words.split(), "-hotBlockTimeInterval", "7", "-sortTopNodes", "-asService"])
    assert request.options.goal == Goal(
        threshold_percent=2.5,
        by_pool=True,
        included=frozenset({"dn1", "dn2:9866"}),
        sources=frozenset("ab"),
    )
    assert (request.options.idle_iterations_max, request.as_service) == (-1, True)
    assert request.overrides == {"dfs.balancer.getBlocks.hot-time-interval": "7"}
    words = "-excludeSource a -target b -limitOverUtilizedNum 2"
    assert parse(words.split()).options.goal == Goal(
        excluded_sources=frozenset("a"), targets=frozenset("b"), over_utilized_max=2
    )


@pytest.mark.parametrize(
    ("words", "text"),
    [
        ("-threshold 0.5", "Expecting a number in the range of [1.0, 100.0]: 0.5"),
        ("-threshold nan", "Expecting a number"),
        ("-threshold", "-threshold needs a value"),
        ("-policy rack", "Illegal policy name: rack"),
        ("-include a -exclude b", "cannot be specified together"),
        ("-source a -excludeSource b", "-excludeSource and -source options cannot"),
        ("-target a -excludeTarget b", "-excludeTarget and -target options cannot"),
        ("-limitOverUtilizedNum -1", "must be non-negative"),
        ("-exclude a b", "separated by commas"),
        ("-source -f", "-f and a file"),
        ("-include ,", "the list is empty"),
        ("-exclude -f /no/such/file", "No such file"),
        ("-idleiterations x", "write a whole number"),
        ("--plan -asService", "can't be used together"),
        ("-fast", "-fast is not an option"),
        ("-D dfs.balancer.max-size-to-move=0", "at least 1"),
        ("-fs file:///", "names no cluster"),
    ],
)
def test_wrong_use(words: str, text: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(words.split()) == 255
    assert text in capsys.readouterr().err
