"""Driver. Holds the questions that both NameNodes and JournalNodes put to a JournalNode: its
cluster, its identity and its segments. `tally` counts the answers. Read `strangers` first."""
