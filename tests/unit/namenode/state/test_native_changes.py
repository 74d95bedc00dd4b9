from dataclasses import replace

import pytest

from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.fields import write_acl_list
from hdfsd.namenode.namespace.state import acl
from hdfsd.namenode.state import native_changes
from tests.support.fakes.small_namenode import HandlerRig

DEFAULT = tuple(entry._replace(scope=ops.ACL_DEFAULT) for entry in acl.minimal(0o770))


def test_the_cache_of_inherited_acls_follows_the_setting_for_the_umask() -> None:
    ns = HandlerRig().state.namespace
    for is_posix, expected in ((True, 0o770), (False, 0o750)):
        ns.limits = replace(ns.limits, posix_acl_inheritance=is_posix)
        mode, field, stored = native_changes.inherited_acl(ns, DEFAULT, 0o755, 0o777, True)
        assert (stored, mode) == (DEFAULT, expected) == native_changes.stored_acl(field, 0)


@pytest.mark.parametrize("field", [write_acl_list(DEFAULT), write_acl_list(acl.minimal(0))[:-1]])
def test_a_malformed_acl_is_left_to_python(field: bytes) -> None:
    assert native_changes.stored_acl(field, 0) is None
