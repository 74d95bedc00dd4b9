"""Driver. Asks JournalNodes who and what they are, for NameNodes and for other JournalNodes alike.
Read `strangers` first."""
