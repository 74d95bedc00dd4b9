"""Adapter. `hdfsd snapshots`: takes snapshots on a schedule and restores paths from them, as a
client of any NameNode. Read `schedule` first."""
