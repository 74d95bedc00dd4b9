"""Driver. Keeps a NameNode from mixing two histories; `journal.history` says which module covers
what. Read `histories` first."""
