"""Core. Checks of a whole configuration, which run before a daemon starts. Read `review` first."""
