"""Driver. Implements the server and the client of Hadoop RPC, version 9. Read `dispatcher` first
for the stages of a call. Requests reach it through `served_connection` and `intake`, and `peer`
sends the replies."""
