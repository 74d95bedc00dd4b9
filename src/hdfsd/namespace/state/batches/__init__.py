"""Work on many files at once, with numpy. Start with `files`."""
