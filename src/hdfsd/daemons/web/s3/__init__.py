"""Driver. The S3 gateway, an ordinary client of HDFS. Read `gateway` first, and then `staging`."""
