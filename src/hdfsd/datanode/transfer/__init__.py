"""Adapter. The data port: threads that read, write and copy blocks. Read `xceiver` first, then
`block_write`."""
