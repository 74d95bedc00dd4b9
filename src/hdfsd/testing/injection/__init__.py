"""Adapter. Faults inside the daemons of a local cluster that was started with `--faults`. Read
`agent` first, which installs them."""
