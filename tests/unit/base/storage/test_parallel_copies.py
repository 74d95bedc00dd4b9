"""A file is written as long as one of its copies works."""

from __future__ import annotations

import pytest

from hdfsd.base.storage.parallel_copies import ParallelCopies


def test_only_the_failure_of_the_last_copy_is_raised() -> None:
    copies = ParallelCopies(["a", "b"])
    with copies.trying("a"):
        raise OSError("full")
    with pytest.raises(OSError, match="gone"), copies.trying("b"):
        raise OSError("gone")
    assert (copies.left, copies.failed) == (["b"], {"a": "full"})
