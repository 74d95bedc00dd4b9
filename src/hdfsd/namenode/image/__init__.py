"""Core. Saves the whole namespace as an image in Hadoop's format, and loads it again. Read
`sections` first for the layout of the file, then `save` and `load`."""
