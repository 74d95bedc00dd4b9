"""Core. Writes and reads the edit log on a majority of JournalNodes (HDFS-3077). Read `writer`
first. `takeover_machine` shows how a new writer replaces the old one."""
