"""Adapter. Keeps the Python names of earlier releases working. No other package knows this one.

`modules.tsv` lists the modules that have moved, and `members.tsv` the functions, classes, methods
and fields. Read `hooks` first: it applies both tables during imports. The other modules hold code
that hdfsd itself no longer uses, and are loaded only when a program asks for it.
"""
