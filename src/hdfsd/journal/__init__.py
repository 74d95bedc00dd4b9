"""Driver. Holds the edit log that the NameNodes share: its format (`editlog`), the JournalNode that
stores it (`node`), and the NameNode's writer and reader for a majority of JournalNodes (`quorum`).
Read `quorum.writer` first, and then `node.acceptor`.

`rules`, `contact` and `history` have what both sides need. `bookkeeper` and `shared_dir` keep the
log in BookKeeper or in a shared directory instead. The modules use these terms:

- An edit, op or transaction is one change of the namespace. Its number is its txid.
- A segment is a file of consecutive edits. It is open or unfinished until it is finalized, and
  never changes afterwards. A roll finalizes one segment and starts the next.
- A journal is the whole log or, in `quorum` and `node`, one JournalNode's copy of it. A manifest is
  the list of its segments.
- The writer is the active NameNode, and its epoch is its number. A JournalNode that has promised an
  epoch refuses all lower ones.
- A recovery makes the former writer's last segment equal on a majority, and finalizes it.
- A detail is a named value that hdfsd adds to one of Hadoop's messages, in a field that Hadoop
  ignores.
- Labels such as P1, Q7 or M6 name the invariants in docs/contributors/invariants.md and
  docs/contributors/journal-membership.md.
"""
