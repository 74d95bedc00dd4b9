"""A cache stays small whatever its arguments are."""

import tracemalloc

from hdfsd.base.containers.sized_cache import CHARS_MAX, sized_cache


def test_small_arguments_are_remembered_also_after_a_large_one() -> None:
    listed = sized_cache(lambda text: [text])
    listed("x" * CHARS_MAX)
    first = listed("a")
    assert listed("b") == ["b"]
    assert listed("a") is first


def test_large_arguments_do_not_accumulate() -> None:
    length = sized_cache(len)
    tracemalloc.start()
    try:
        for size in range(CHARS_MAX // 4, CHARS_MAX // 4 + 40):
            assert length("x" * size) == size
        assert tracemalloc.get_traced_memory()[0] < 2 * CHARS_MAX
    finally:
        tracemalloc.stop()
