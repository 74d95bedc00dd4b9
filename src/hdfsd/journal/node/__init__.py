"""Core. A JournalNode stores the edit log for the NameNodes, and refuses writers of old epochs.
Read `acceptor` first, which makes the decisions. `journal` carries them out on `store`."""
