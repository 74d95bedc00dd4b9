"""Data. Keeps the shared journal in Apache BookKeeper, with one ledger for each segment of edits.
Read `journal_writer` first; `ledger_writer` is the layer below it.

A ledger is an append-only list of entries. BookKeeper's storage servers are called bookies, and
those that store a ledger are its ensemble. An entry is confirmed once an ack quorum of them has it.
"""
