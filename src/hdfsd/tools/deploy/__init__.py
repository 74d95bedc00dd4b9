"""Adapter. Sets up a production cluster: its files (`hdfsd init`) and storage (`hdfsd prepare`).
Read `site_plan` first for the files, and `preparation` for the storage."""
