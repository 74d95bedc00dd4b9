"""Adapter. The disk port, and the threads and processes that wait for disks. Read `disk` first."""
