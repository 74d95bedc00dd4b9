"""Core. Loads and saves the inodes of a large image as whole arrays. Read `load_inodes` first."""
