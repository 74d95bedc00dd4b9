"""Core. Decides whether two copies of the edit log or of the namespace have the same history. Read
`eras` first, which is the simplest of the seven mechanisms below, and then `lineage`.

Two copies have different histories if the same txid stands for different edits in them. That can
happen after a rewind, which is a command that discards edits: a rollback, a restore, a salvage or
`-recover`. Messages call it a way back in time. It can also happen without any command, if a
directory is put back to an older copy, or returns after it was away.

This folder has the modules that JournalNodes need. Those that need the namespace or the name
directories are in `namenode.history`, because the journal must not import the NameNode.

1. Eras compare JournalNodes with each other (Q8). A rewind moves all that take part to a new range
   of epochs.
   - Modules: `eras`.
   - They reveal a JournalNode that has missed a rewind, or whose journal was moved elsewhere.
   - They do not reveal a directory that was put back within one era. Hadoop's JournalNodes report
     no era.
2. Lineages compare JournalNodes, NameNodes and images (Q9, P24). Each copy lists the writers from
   which it has its edits.
   - Modules: `lineage` and `lineage_file`; `known_lineage` and `image_lineage` in
     `namenode.history`.
   - They reveal directories that were put back without a command, and then written again.
   - They say nothing about a copy that is only shorter, or is of another era. Only hdfsd's quorum
     journal has lineages.
3. Restore points compare the parts of a restored cluster (P24). A restore ends the log with a short
   segment of its own.
   - Modules: `restore_point`; `restored_journal` and `way_back_marks` in `namenode.history`.
   - They reveal a JournalNode or NameNode that was restored to another transaction, or not at all.
   - They cover no other rewind, and only the first start after the restore.
4. Named histories compare a namespace with edits and images (P24). Each rewind starts a history
   with a new name, which every later image and segment repeats.
   - Modules: `histories`, `same_history`, `image_history`, `mixed_histories` and
     `discarded_history` in `namenode.history`.
   - They reveal a NameNode, image or name directory that has missed a rewind, with every kind of
     journal.
   - They do not reveal a rewind that hdfsd has neither made nor noticed. Hadoop's NameNode repeats
     no names in its segments.
5. Lists of starts compare the directories of a NameNode without a shared journal (P1). Each
   directory lists the starts that it took part in, and its segments are compared too.
   - Modules: `divergence` and `mixed_histories` in `namenode.history`.
   - They reveal a directory with acknowledged edits whose txids were used again while it was away.
   - They are not used with a shared journal. A file that is missing or damaged proves nothing.
6. The reached txid compares a NameNode with the end of its log (P19). The name directories record
   the last transaction that is known to be durable.
   - Modules: `reached_txid` in `namenode.history`.
   - It reveals a log that has lost its end, whatever the cause.
   - It does not reveal a log that has since grown past that txid again; lineages and named
     histories do.
7. Skipped ids keep the two histories apart on DataNodes and in clients (P23). After a rewind, the
   counters of blocks, generation stamps, inodes and tokens jump beyond all values that may be in
   use.
   - Modules: `ways_back`, `way_back_marks` and `discarded_history` in `namenode.history`.
   - They keep a replica or token of the discarded history from passing for a new one.
   - They compare no edits, and bring back no block that was deleted.

All of this concerns copies of one cluster. `journal.contact.strangers` keeps out the JournalNodes
of other clusters (Q11).
"""
