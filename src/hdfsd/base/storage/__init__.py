"""Data. What all storage directories share: VERSION files and the states of an upgrade. It also
has files in memory. Read `version_file` first."""
