"""A paged dict behaves like a dict: the same operations on both give the same result."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.containers.paged_dict import PagedDict

PAGE = 4096
KEYS = st.sampled_from([-PAGE - 1, -1, 0, 1, 2, PAGE - 1, PAGE, 5 * PAGE, 2**62])
STEPS = st.lists(st.tuples(st.sampled_from(["set", "del", "pop", "discard"]), KEYS), max_size=40)


@given(STEPS)
def test_it_has_what_a_dict_has(steps: list[tuple[str, int]]) -> None:
    paged: PagedDict[int] = PagedDict()
    plain: dict[int, int] = {}
    for value, (step, key) in enumerate(steps):
        if step == "set":
            paged[key] = plain[key] = value
        elif step == "discard":
            paged.discard(key)
            plain.pop(key, None)
        elif key not in plain:
            with pytest.raises(KeyError):
                paged.pop(key)
        elif step == "pop":
            assert paged.pop(key) == plain.pop(key)
        else:
            del paged[key], plain[key]
        assert dict(paged.items()) == plain
        assert paged.count_below(PAGE) == sum(one < PAGE for one in plain)
        assert set(paged) == set(plain)
        assert sorted(paged.values()) == sorted(plain.values())
        assert (len(paged), bool(paged)) == (len(plain), bool(plain))
        assert (key in paged, paged.get(key), paged.get(key, -1)) == (
            key in plain,
            plain.get(key),
            plain.get(key, -1),
        )


def filled(*keys: int) -> PagedDict[int]:
    paged: PagedDict[int] = PagedDict()
    for key in keys:
        paged[key] = key
    return paged


def test_the_last_is_where_it_ends() -> None:
    paged = filled(PAGE, 2, 1)
    taken = []
    while paged:
        taken.append(paged.last())
        del paged[taken[-1]]
    assert taken == [1, 2, PAGE]
    with pytest.raises(KeyError):
        paged.last()


def test_one_takes_all_of_another() -> None:
    one, other = filled(1, PAGE), filled(2, 3 * PAGE)
    one.absorb(other)
    assert sorted(one) == [1, 2, PAGE, 3 * PAGE]
    assert not other
    other[2] = 0
    assert one[2] == 2


def test_counting_visits_no_page() -> None:
    one, other = filled(1, 2, PAGE), filled(2, 3, -1, 3 * PAGE, -2 * PAGE)
    assert (one.count_below(PAGE), other.count_below(PAGE)) == (2, 4)
    one.absorb(other)
    one.drop_page()
    assert len(one.copy()) == 6
    del one._pages
    assert (len(one), one.count_below(PAGE), len(other), other.count_below(PAGE)) == (6, 4, 0, 0)


def test_it_goes_page_by_page() -> None:
    paged = filled(1, 2, PAGE, PAGE + 1)
    paged.drop_page()
    assert list(paged) == [1, 2]
    paged.drop_page()
    assert not paged


def test_a_copy_lives_on_its_own() -> None:
    one = filled(1, PAGE)
    copied = one.copy()
    del copied[1]
    one.clear()
    assert (list(one), list(copied)) == ([], [PAGE])


@given(st.sets(KEYS), st.lists(KEYS))
def test_it_finds_its_keys_among_others(own: set[int], asked: list[int]) -> None:
    paged: PagedDict[None] = PagedDict()
    for key in own:
        paged[key] = None
    assert paged.among(asked) == own.intersection(asked)


def test_changes_of_many_entries_equal_those_of_a_dict() -> None:
    dice, model = random.Random(1), {}
    paged: PagedDict[int] = PagedDict()
    for turn in range(200):
        added, removed = (dice.choices(range(-30_000, 30_000, 500), k=k) for k in (30, 9))
        paged.update((key, turn) for key in added)
        model.update((key, turn) for key in added)
        paged.discard_all(removed)
        first = dict(list(paged.items())[: turn % 30])
        assert paged.take(turn % 30) == first
        model = {key: value for key, value in model.items() if key not in (*first, *removed)}
        assert (dict(paged.items()), len(paged)) == (model, len(model))
        assert paged.count_below(0) == sum(key < 0 for key in model)
    assert (dict(paged.detach().items()), len(paged), paged.count_below(0)) == (model, 0, 0)
