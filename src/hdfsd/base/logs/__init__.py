"""Core. Decides what is logged, under which name, and how often. Read `logger_names` first."""
