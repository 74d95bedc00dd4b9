"""Data. The settings of web servers and their clients. Read `web` first."""
