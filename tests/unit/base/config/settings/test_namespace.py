"""The settings of the namespace."""

from __future__ import annotations

from operator import attrgetter

import pytest

from tests.support.fakes.small_namenode import settings


@pytest.mark.parametrize(
    ("key", "value", "field", "seen"),
    [
        ("dfs.namenode.fs-limits.max-component-length", "99", "component_length_max", 99),
        ("dfs.namenode.fs-limits.max-directory-items", "98", "directory_items_max", 98),
        ("dfs.namenode.fs-limits.max-blocks-per-file", "97", "blocks_per_file_max", 97),
        ("dfs.namenode.fs-limits.min-block-size", "96", "block_size_min", 96),
        ("dfs.namenode.fs-limits.max-xattrs-per-inode", "5", "xattrs_per_inode_max", 5),
        ("dfs.namenode.fs-limits.max-xattr-size", "95", "xattr_size_max", 95),
        ("dfs.namenode.replication.min", "2", "replication_min", 2),
        ("dfs.replication.max", "94", "replication_max", 94),
        ("dfs.namenode.accesstime.precision", "93", "access_time_precision_ms", 93),
        ("dfs.namenode.acls.enabled", "false", "acls_enabled", False),
        ("dfs.namenode.xattrs.enabled", "false", "xattrs_enabled", False),
        ("dfs.storage.policy.enabled", "false", "policies.enabled", False),
        ("dfs.storage.default.policy", "warm", "policies.default_policy", "WARM"),
        ("dfs.storage.policy.permissions.superuser-only", "true", "policies.superuser_only", True),
        ("dfs.quota.by.storage.type.enabled", "false", "policies.type_quotas_enabled", False),
        ("dfs.storage.policy.satisfier.mode", "EXTERNAL", "policies.has_satisfier", True),
        (
            "dfs.storage.policy.satisfier.max.outstanding.paths",
            "4",
            "policies.satisfier_paths_max",
            4,
        ),
        ("dfs.ls.limit", "92", "list_limit", 92),
        ("dfs.permissions.superusergroup", "ops", "supergroup", "ops"),
        ("fs.protected.directories", "/b/, /a//c", "protected_directories", ("/a/c", "/b")),
        ("dfs.protected.subdirectories.enable", "true", "protected_subdirectories", True),
        ("dfs.namenode.lease-hard-limit-sec", "91", "lease.hard_limit_ms", 91_000),
    ],
)
def test_limits_of_the_namespace(key: str, value: str, field: str, seen: object) -> None:
    usual = attrgetter(field)(settings().limits)
    changed = attrgetter(field)(settings(**{key: value}).limits)
    assert (changed, usual == seen) == (seen, False)
