from __future__ import annotations

from hdfsd.tools.console.table_listing import TableListing


def test_columns_are_as_wide_as_hadoops() -> None:
    table = TableListing("ID", "NAME", "SIZE", right=("ID", "SIZE"))
    table.add("1", "a", "10000")
    table.add("12", "long name", "2")
    assert table.row_count == 2
    assert str(table) == (" ID NAME         SIZE\n  1 a           10000\n 12 long name       2\n")
