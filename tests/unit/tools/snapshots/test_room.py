"""The quota that a restore needs."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.client.fs.filesystem_types import FileStatus, QuotaUsage
from hdfsd.protocol.wire.storage_policies import COLD, ONE_SSD
from hdfsd.tools.snapshots.room import Need

MIB = 1 << 20
FILE = FileStatus("/f", False, 10, 0o644, "ann", "staff", 0, 0, 3, 100, False, "")


def need_of(*statuses: FileStatus, inherited: int = 0) -> Need:
    need = Need()
    for status in statuses:
        need.add(status, inherited)
    return need


def test_replicas_count_and_one_block_counts_as_full() -> None:
    need = need_of(FILE, FILE, replace(FILE, is_directory=True), replace(FILE, length=0))
    assert need.describe() == "4 names and 60 bytes of space"
    assert not list(need.shortages(QuotaUsage(6, 10, 40, 400)))
    names, space = need.shortages(QuotaUsage(7, 10, 41, 400))
    assert names == "it needs 4 names, but the quota leaves 3 names and must be at least 11"
    assert "360 bytes of space, of which 300 bytes only while" in space
    assert space.endswith("at least 401")


def test_an_exceeded_quota_allows_what_needs_none_of_it() -> None:
    assert not list(need_of(replace(FILE, length=0)).shortages(QuotaUsage(1, -1, 9, 5)))


def test_striped_files_count_their_parity() -> None:
    striped = replace(FILE, erasure_coding="XOR-2-1-1024k", length=2 * MIB + 5, block_size=MIB)
    need = need_of(striped)
    assert (need.final["space"], need.open_block["space"]) == (3 * MIB + 10, 3 * MIB)


def test_storage_types_follow_the_own_or_the_inherited_policy() -> None:
    need = need_of(FILE, replace(FILE, storage_policy=ONE_SSD.policy_id), inherited=COLD.policy_id)
    assert need.final == {"names": 2, "space": 60, "ARCHIVE": 30, "SSD": 10, "DISK": 20}
    (shortage,) = need.shortages(QuotaUsage(0, -1, 0, -1, {"SSD": (109, 0), "DISK": (220, 0)}))
    assert "110 bytes of SSD" in shortage


def test_a_tight_quota_allows_fewer_writers() -> None:
    quotas = -1, 330, 30 + 3 * 600, 1 << 40
    assert [need_of(FILE).writers(QuotaUsage(0, -1, 0, one), 8) for one in quotas] == [8, 1, 3, 8]
