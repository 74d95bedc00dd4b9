"""Storage types against the policies of their files."""

from __future__ import annotations

from hdfsd.namenode.fsck.file_check import StorageSummary

COLD, ONE_SSD = 2, 10


def test_blocks_on_other_storage_than_wanted() -> None:
    summary = StorageSummary()
    for _ in range(2):
        summary.add(("DISK", "DISK", "DISK"), 0)
    summary.add(("DISK", "SSD", "DISK"), ONE_SSD)
    summary.add(("DISK", "ARCHIVE"), COLD)
    summary.add((), 0)
    assert summary.text() == (
        "\nBlocks satisfying the specified storage policy:\n"
        "Storage Policy                  # of blocks       % of blocks\n"
        "DISK:3(HOT)                        2              40.0000%\n"
        "SSD:1,DISK:2(ONE_SSD)              1              20.0000%\n"
        "\nBlocks NOT satisfying the specified storage policy:\n"
        "Storage Policy                  Specified Storage Policy      # of blocks"
        "       % of blocks\n"
        "DISK:1,ARCHIVE:1(WARM)              COLD                          1"
        "              20.0000%\n"
        "                                    HOT                           1"
        "              20.0000%\n"
    )


def test_no_blocks_at_all() -> None:
    assert StorageSummary().text().endswith("\nAll blocks satisfy specified storage policy.\n")
