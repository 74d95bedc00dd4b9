"""Data. Declares the interfaces between drivers and the world, which `io` and `sim` implement. Read
`clock` first for a small example. This file must import nothing, because the import rules also
count indirect imports."""
