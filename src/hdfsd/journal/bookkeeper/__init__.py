"""Data. Keeps the shared journal in Apache BookKeeper, with one ledger for each segment of edits.
Read `journal_writer` first; `ledger_writer` is the layer below it."""
