"""Adapter. Wires together the daemons that speak only HTTP: HttpFS, S3 and the KMS. Read `httpfs`
first."""
