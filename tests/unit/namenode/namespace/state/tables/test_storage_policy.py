"""storage_policy: how a directory's xattrs store its policy."""

from __future__ import annotations

from hdfsd.journal.editlog.ops import XATTR_SYSTEM, XATTR_USER, XAttr
from hdfsd.namenode.namespace.state.tables.storage_policy import (
    POLICY_XATTR,
    policy_of_xattrs,
    with_policy,
)


def test_policy_in_xattrs() -> None:
    other = XAttr(XATTR_USER, POLICY_XATTR, b"\x02")
    assert policy_of_xattrs((other,)) == 0
    both = with_policy((other,), 2)
    assert both == (other, XAttr(XATTR_SYSTEM, POLICY_XATTR, b"\x02"))
    assert policy_of_xattrs(both) == 2
    assert with_policy(both, 5)[-1].value == b"\x05"
    assert with_policy(both, 0) == (other,)
    assert policy_of_xattrs((XAttr(XATTR_SYSTEM, POLICY_XATTR, None),)) == 0
