"""Adapter. The data port: accepts connections and serves their operations. Read `xceiver` first."""
