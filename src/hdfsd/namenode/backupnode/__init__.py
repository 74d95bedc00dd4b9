"""Driver. The CheckpointNode and the BackupNode keep copies of a NameNode without HA. Read `server`
first; `follower` applies the edits that the NameNode streams to a BackupNode."""
