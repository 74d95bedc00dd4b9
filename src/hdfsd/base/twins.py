"""Core. Marks the functions whose rule the extension or a batch restates (D19).

The gate compares both on varied input, and fails unless that takes every branch of a marked
function. So a new rule there has to be added to the twin too, or make it decline.

The gate also demands a mark for each handler, check, status or edit that has a condition and that
the extension bypasses. The containers of `namespace.state` have marks only for their rules of space
and storage policies.

Checks of access and integrity outside the NameNode have the same marks, and lists of cases instead
of seeds; those for Kerberos are in tests/system/security/test_native_privacy.py. Each test has its
exemptions, with reasons. It also demands a mark for each bypassed function that has a condition and
a `raise`.

A new module in Rust outside `namenode` needs a mark that names it, or a place in `WITHOUT_CHECKS`
of tests/sim/test_restated_rules.py.
"""

from __future__ import annotations

from collections.abc import Callable

TWINS: dict[Callable[..., object], tuple[str, ...]] = {}
"""The twins of each marked function that has been imported."""


def restated_in[F: Callable[..., object]](*twins: str) -> Callable[[F], F]:
    """Marks a function, and leaves it unchanged. A twin in native/src/namenode is named like
    "writes::rename", one elsewhere like "rpc::client::next_reply" or "crate::frames::valid_frame",
    and a twin in Python by its dotted name below `hdfsd`."""

    def mark(function: F) -> F:
        TWINS[function] = (*twins, *TWINS.get(function, ()))
        return function

    return mark
