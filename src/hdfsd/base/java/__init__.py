"""Data. Numbers, dates and texts as Java reads and writes them. The modules are independent; read
`numbers` first for an example."""
