"""Core. Answers to requests that change nothing. Read `status` first."""
