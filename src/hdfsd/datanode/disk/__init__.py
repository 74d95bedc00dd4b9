"""Adapter. The directories and files of one volume. Read `volume` first."""
