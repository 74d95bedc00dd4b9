"""Data. Makes checkpoints for a NameNode without HA, as the SecondaryNameNode does. Read `workflow`
first."""
