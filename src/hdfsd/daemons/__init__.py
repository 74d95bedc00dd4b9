"""Adapter. Builds each daemon from its settings and connects it to the real clock, disks and
network. `web` has the web server and the pages of all daemons, and `gateways` builds HttpFS and the
KMS. Read `run_daemon` first, then `journalnode` for a small example."""
