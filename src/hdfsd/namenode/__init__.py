"""Driver. Holds the NameNode, which serves the tree of files (`namespace`) and directs the
DataNodes (`blocks`). Read `server` first. Calls arrive in `services`, `edits` logs their changes,
and `image` saves the result. `ha` switches between active and standby. The SecondaryNameNode and
the BackupNode are here too."""
