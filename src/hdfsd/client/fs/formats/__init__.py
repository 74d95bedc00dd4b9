"""Adapter. Readers of Avro files, sequence files and compressed data. Read `detect` first."""
