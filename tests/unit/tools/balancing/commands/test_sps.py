"""The command line of `hdfsd sps`."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.tools.balancing.commands.sps import main

EXTERNAL = "-Ddfs.storage.policy.satisfier.mode=external"


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "the satisfier is off"),
        (["start"], "the satisfier is off"),
        ([EXTERNAL, "-path"], "takes no argument '-path'"),
        ([EXTERNAL, "-Ddfs.storage.policy.satisfier.queue.limit=0"], "at least 1"),
        ([EXTERNAL, "-Ddfs.internal.nameservices=a,b"], "serves one nameservice"),
    ],
)
def test_wrong_use(tmp_path: Path, words: list[str], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        main(["--config", str(tmp_path), *words])
