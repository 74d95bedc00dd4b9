"""Adapter. Gives copies access to S3 and to the other file systems of fsspec. Read `s3_handles`
first."""
