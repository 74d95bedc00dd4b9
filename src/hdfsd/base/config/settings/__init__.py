"""Data. The typed settings of each daemon and client. Read `journalnode` first for a small
example. The settings of features are in `config.http`, `config.protection` and `config.replicas`.
"""
