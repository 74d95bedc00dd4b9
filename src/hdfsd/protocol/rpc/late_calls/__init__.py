"""Core. Recognises calls that have become outdated on their way. Read `repeats` first."""
