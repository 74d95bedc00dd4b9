"""Adapter. Wires together the two daemons that speak only HTTP: HttpFS and the KMS. Read `httpfs`
first."""
