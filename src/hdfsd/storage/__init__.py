"""Data. What all storage directories share: VERSION files and the states of an upgrade. Read
`version_file` first."""
