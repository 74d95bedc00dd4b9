"""Core. Finds out from an image who uses the space, without building a namespace. Read `report`
first, and then `totals`."""
