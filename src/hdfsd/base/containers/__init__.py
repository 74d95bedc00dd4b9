"""Core. Containers that hold millions of entries without long pauses. Read `paged_dict` first."""
